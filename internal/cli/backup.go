package cli

type backupCmd struct {
	Status backupStatusCmd `cmd:"" name:"status" help:"Show the state and the recovery point of each backup."`
	Create backupCreateCmd `cmd:"" name:"create" help:"Create a named restore point that includes every write acknowledged so far."`
	Pause  backupPauseCmd  `cmd:"" name:"pause" help:"Pause a backup."`
	Resume backupResumeCmd `cmd:"" name:"resume" help:"Resume a paused backup, or continue a diverged one on a new timeline."`
	Delete backupDeleteCmd `cmd:"" name:"delete" help:"Delete a named restore point or an old timeline."`
}
