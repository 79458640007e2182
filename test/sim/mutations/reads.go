package mutations

const (
	readIndexFile = "internal/replica/readindex.go"
	followerReads = "./test/sim -run TestFollowerRead"
	deposedLeader = "it requires a replaced leader that still has a follower, which random partitions rarely produce"
	onlySlower    = "it makes reads slower, but not stale"
)

// Reads holds the mutations of the conditions under which a leader answers a follower's read without a round.
var Reads = []Mutation{
	{
		Rule: "read: a leader that has stepped down responds",
		File: readIndexFile,
		Old:  "status.RaftState == raft.StateLeader",
		New:  "true",
		Test: followerReads, Reason: deposedLeader,
	},
	{
		Rule: "read: a leader responds before it has applied an entry of its term",
		File: readIndexFile,
		Old:  "r.appliedTerm != r.term",
		New:  "r.appliedTerm != r.term && r.soleVoter",
	},
	{
		Rule: "read: the terms are not compared",
		File: readIndexFile,
		Old:  "m.GetLogTerm() == status.GetTerm()",
		New:  "m.GetLogTerm() != 0",
		Test: followerReads, Reason: deposedLeader,
	},
	{
		Rule: "read: two of five voters are a majority",
		File: readIndexFile,
		Old:  "len(conf.Voters) <= 3",
		New:  "true",
		Test: followerReads, Reason: deposedLeader,
	},
	{
		Rule: "read: a learner counts as a voter",
		File: readIndexFile,
		Old:  "slices.Contains(conf.Voters, follower)",
		New:  "slices.Contains(slices.Concat(conf.Voters, conf.Learners), follower)",
		Test: followerReads, Reason: deposedLeader,
	},
	{
		Rule: "read: outgoing voters are ignored",
		File: readIndexFile,
		Old:  "len(conf.VotersOutgoing) == 0",
		New:  "true",
		Test: followerReads, Reason: deposedLeader,
	},
	{
		Rule: "read: a stale copy reports its term",
		File: readIndexFile,
		Old:  "!r.restriction.stale.active",
		New:  "true",
		Test: followerReads, Reason: deposedLeader,
	},
	{
		Rule: "read: a follower counts although it lacks entries that it acknowledged",
		File: readIndexFile,
		Old:  "m.GetIndex() >= match",
		New:  "true",
		Test: followerReads, Reason: deposedLeader,
	},
	{
		Rule:   "read: entries are stored without the commit index",
		File:   "internal/replica/disk.go",
		Old:    "responses: m.Responses, commit: r.commit}",
		New:    "responses: m.Responses}",
		Test:   "./internal/replica -run TestCommitOfEarlierChangeSurvivesCrash",
		Reason: "it requires a crash between storing two membership changes and applying the first",
	},
	{
		Rule: "read: a shard's read joins a request that was already sent",
		File: "internal/shard/confirmations.go",
		Old:  "!r.confirmed && r.confirm <= n",
		New:  "!r.confirmed",
	},
	{
		Rule: "read: a read of the meta group joins a request that was already sent",
		File: "internal/cluster/meta/refresh.go",
		Old:  "if k <= round {",
		New:  "if true {",
	},
	{
		Rule: "read: the follower is not notified of the commit",
		File: readIndexFile,
		Old:  "commit > m.GetCommit()",
		New:  "false",
		Test: followerReads, Reason: onlySlower,
	},
	{
		Rule: "read: every read takes a round of heartbeats",
		File: readIndexFile,
		Old:  "m.LogTerm = new(r.term)",
		New:  "",
		Test: followerReads, Reason: onlySlower,
	},
}
