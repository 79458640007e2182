package io.github.gestadb;

import java.util.AbstractList;
import java.util.List;

/**
 * The copies of a receipt, together with its warnings. Receipts are records, and another component would break the
 * record patterns of existing programs.
 */
final class ReceiptDetails extends AbstractList<Erasure.Copy> {
    final List<String> warnings;
    final List<String> warningCodes;
    private final List<Erasure.Copy> copies;

    ReceiptDetails(List<Erasure.Copy> copies, List<String> warnings, List<String> warningCodes) {
        this.copies = copies;
        this.warnings = warnings;
        this.warningCodes = warningCodes;
    }

    @Override
    public Erasure.Copy get(int index) {
        return copies.get(index);
    }

    @Override
    public int size() {
        return copies.size();
    }
}
