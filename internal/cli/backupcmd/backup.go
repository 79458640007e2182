package backupcmd

// BackupCmd is "gesta backup".
type BackupCmd struct {
	Status  backupStatusCmd  `cmd:"" name:"status" help:"Show the state and the recovery point of each backup."`
	List    backupListCmd    `cmd:"" name:"list" help:"List the timelines, restorable times and restore points of a backup."`
	Create  backupCreateCmd  `cmd:"" name:"create" help:"Create a named restore point that includes every write acknowledged so far."`
	Verify  backupVerifyCmd  `cmd:"" name:"verify" help:"Read back every object of a backup, and optionally test a restore."`
	Restore backupRestoreCmd `cmd:"" name:"restore" help:"Restore a backup into a new data directory: to the latest state, a restore point or a time (offline)."`
	Pause   backupPauseCmd   `cmd:"" name:"pause" help:"Pause a backup."`
	Resume  backupResumeCmd  `cmd:"" name:"resume" help:"Resume a paused backup, or continue a diverged one on a new timeline."`
	Delete  backupDeleteCmd  `cmd:"" name:"delete" help:"Delete a named restore point or an old timeline."`
}
