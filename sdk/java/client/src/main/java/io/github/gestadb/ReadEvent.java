package io.github.gestadb;

/** An event that a read has returned. */
public final class ReadEvent extends RecordedEvent {
    private final String batchPosition;
    private final int shard;
    private final boolean backwards;

    ReadEvent(io.github.gestadb.v1.RecordedEvent recorded, String batchPosition, int shard, boolean backwards) {
        super(recorded);
        this.batchPosition = batchPosition;
        this.shard = shard;
        this.backwards = backwards;
    }

    /** Returns the position from which {@link Read#after} continues the same read with the next event. */
    public String position() {
        return Positions.withOffset(batchPosition, shard, backwards ? offset() - 1 : offset());
    }
}
