package backupcmd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/s3"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// repositoryAccess provides the flags that, with --from, open a backup repository without a server.
type repositoryAccess struct {
	Endpoint        string `name:"endpoint" placeholder:"URL" help:"URL of the S3-compatible store (default: Amazon S3)."`
	Region          string `name:"region" placeholder:"REGION" help:"Region of the bucket (default: the region that the store reports)."`
	CredentialsFile string `name:"credentials-file" placeholder:"FILE" help:"File that contains ACCESS_KEY_ID:SECRET_ACCESS_KEY for the store. Without this flag, credentials come from the AWS environment variables, a web identity or the instance role."`
	CAFile          string `name:"ca-file" placeholder:"FILE" help:"PEM file of the CA certificates that sign the certificate of the store (default: the system roots and AWS_CA_BUNDLE)."`
	KeyFile         string `name:"key-file" placeholder:"FILE" help:"File that contains the key of an encrypted backup."`
}

// withRepository opens the repository at a location, which is a directory or an s3:// URL, and runs use.
func (r repositoryAccess) withRepository(a *command.App, location string, use func(*repository.Repository) error) error {
	key, err := readSecretFile("key-file", r.KeyFile)
	if err != nil {
		return err
	}
	var store objects.Store
	switch path, isS3 := strings.CutPrefix(location, "s3://"); {
	case isS3:
		bucket, err := r.openBucket(path)
		if err != nil {
			return err
		}
		defer bucket.Close()
		store = bucket
	case strings.Contains(location, "://"):
		return errs.New(errs.Invalid, "--from must be a directory or s3://BUCKET/PREFIX; pass the URL of an S3-compatible store as --endpoint").With("field", "from")
	case r.Endpoint+r.Region+r.CredentialsFile+r.CAFile != "":
		return errs.New(errs.Invalid, "--endpoint, --region, --ca-file and --credentials-file require --from s3://BUCKET/PREFIX").With("field", "from")
	default:
		if _, err := os.Stat(location); err != nil {
			return errs.New(errs.NotFound, "cannot open the backup directory: %w", err).With("field", "from")
		}
		store = objects.NewDirectory(vfs.OS(), location)
	}
	repo, err := repository.Open(a.Ctx, repository.Options{Store: objects.RetryReads(store), Key: key})
	if err != nil && errs.As(err).Details["field"] == "key" {
		return command.WithHint(err, "--key-file names a file that contains the backup's encryption key")
	}
	if err != nil {
		return fmt.Errorf("open %s: %w", location, err)
	}
	return use(repo)
}

// openBucket returns the store for BUCKET/PREFIX.
func (r repositoryAccess) openBucket(path string) (*s3.Store, error) {
	c := s3.Config{Endpoint: r.Endpoint, Region: r.Region}
	c.Bucket, c.Prefix, _ = strings.Cut(strings.TrimRight(path, "/"), "/")
	credentials, err := readSecretFile("credentials-file", r.CredentialsFile)
	if err != nil {
		return nil, err
	}
	if credentials != "" && !setS3Credentials(&c, credentials) {
		return nil, errs.New(errs.Invalid, "--credentials-file must contain ACCESS_KEY_ID:SECRET_ACCESS_KEY").With("field", "credentials-file")
	}
	if r.CAFile != "" {
		if c.CA, err = secretfile.Read(r.CAFile); err != nil {
			return nil, errs.New(errs.Invalid, "cannot read --ca-file: %w", err).With("field", "ca-file")
		}
	}
	return s3.New(c)
}

// readSecretFile reads the file named by a flag as a node reads a secret. It returns "" if the flag is not set. Errors
// omit the name, which may be the secret itself.
func readSecretFile(flag, name string) (string, error) {
	if name == "" {
		return "", nil
	}
	store := redact.Store{Dir: filepath.Dir(name), Env: func(string) (string, bool) { return "", false }, Verbatim: flag == "key-file"}
	secret, err := store.Get(filepath.Base(name))
	if err != nil {
		return "", errs.New(errs.Invalid, "--%s must name a readable file that contains only the secret", flag).With("field", flag)
	}
	return secret, nil
}

// backupSource provides the flags that select a backup through either a running cluster or its repository.
type backupSource struct {
	From             string `name:"from" placeholder:"LOCATION" help:"Read this directory or s3://BUCKET/PREFIX directly instead of asking a server."`
	repositoryAccess `embed:""`
	backupTarget     `embed:""`
}

// offline reports whether the flags select a repository. It fails if they are a mix of both kinds.
func (s *backupSource) offline() (bool, error) {
	switch {
	case s.From == "" && s.repositoryAccess != repositoryAccess{}:
		return false, errs.New(errs.Invalid, "--endpoint, --region, --ca-file, --credentials-file and --key-file require --from").With("field", "from")
	case s.From != "" && s.Backup != "":
		return false, errs.New(errs.Invalid, "--backup selects a backup of a running cluster and cannot be combined with --from").With("field", "backup")
	}
	return s.From != "", nil
}

type backupListCmd struct {
	command.OutputFlag `embed:""`
	backupSource       `embed:""`
}

// Help returns the detailed help for gesta backup list.
func (backupListCmd) Help() string {
	return `A timeline is the sequence of backups of one cluster. A restore or a forced recovery starts a new one. With --from, the
command needs no server.`
}

func (c *backupListCmd) Run(a *command.App) error {
	if offline, err := c.offline(); err != nil {
		return err
	} else if !offline {
		return c.listOnline(a, c.OutputFlag)
	}
	return c.withRepository(a, c.From, func(repo *repository.Repository) error {
		all, err := repo.Survey(a.Ctx)
		if err != nil {
			return err
		}
		var timelines []client.BackupTimeline
		var broken error // reported last, so that it does not hide the other timelines
		for _, s := range all {
			if s.Catalog != nil {
				timelines = append(timelines, timelineOf(s.Catalog))
			}
			if s.Damage != nil && !s.Deleted {
				broken = cmp.Or(broken, fmt.Errorf("timeline %s: %w", s.ID, s.Damage))
			}
		}
		return cmp.Or(printTimelines(a, c.OutputFlag, timelines), broken)
	})
}

// timelineOf describes a timeline as a server does.
func timelineOf(c *repository.Catalog) client.BackupTimeline {
	t := client.BackupTimeline{ID: c.Timeline.ID, Ranges: []client.RestorableRange{}, StoredBytes: uint64(c.StoredBytes())}
	for _, r := range c.Ranges() {
		t.Ranges = append(t.Ranges, client.RestorableRange{From: r.From.UTC(), To: r.To.UTC()})
	}
	for _, p := range c.Points {
		t.Points = append(t.Points, client.RestorePoint{Name: p.Name, Time: p.Time.UTC()})
	}
	return t
}

type backupVerifyCmd struct {
	Restore            bool   `name:"restore" help:"Also restore each timeline into a temporary directory, and check the result like gesta check. Requires --from."`
	At                 string `name:"at" placeholder:"latest|TIME|NAME" help:"What --restore restores (default latest)."`
	Timeline           string `name:"timeline" placeholder:"ID" help:"Verify only this timeline. Requires --from."`
	command.OutputFlag `embed:""`
	backupSource       `embed:""`
}

// Help returns the detailed help for gesta backup verify.
func (backupVerifyCmd) Help() string {
	return `Without --from, the cluster verifies its current timeline, and uploads missing or corrupt objects again if it still has
their data. With --from, the command reads all timelines itself, needs no server, and changes nothing. The exit code is 1
if an object is missing or corrupt, or if the latest state cannot be restored.

--restore needs as much space as the restored cluster in the directory named by TMPDIR, where the events are stored
unencrypted until the command ends. It starts no node.`
}

// timelineVerification is the result of verifying one timeline without a server.
type timelineVerification struct {
	Timeline  string                 `json:"timeline"`
	State     string                 `json:"state"` // intact or damaged
	Objects   int                    `json:"objects"`
	ReadBytes int64                  `json:"read_bytes"`
	Damaged   []client.DamagedObject `json:"damaged,omitempty"`
	// RestoredTo and RestoredEvents describe the result of --restore.
	RestoredTo     string `json:"restored_to,omitempty"`
	RestoredEvents uint64 `json:"restored_events,omitempty"`
}

func (c *backupVerifyCmd) Run(a *command.App) error {
	offline, err := c.offline()
	switch {
	case err != nil:
		return err
	case c.At != "" && !c.Restore:
		return errs.New(errs.Invalid, "--at requires --restore").With("field", "at")
	case !offline && (c.Restore || c.Timeline != ""):
		return command.WithHint(errs.New(errs.Invalid, "--restore and --timeline require --from").With("field", "from"), "gesta backup status shows the location")
	case !offline:
		return c.verifyOnline(a, c.OutputFlag)
	}
	target, err := restore.ParseTarget(cmp.Or(c.At, "latest"))
	if err != nil {
		return err
	}
	return c.withRepository(a, c.From, func(repo *repository.Repository) error {
		all, err := repo.Survey(a.Ctx)
		if err == nil {
			all, err = restore.Candidates(all, c.Timeline, target)
		}
		if err != nil {
			return err
		}
		var corruption error
		for _, s := range all {
			v, err := c.verify(a, repo, s, target)
			if err == nil {
				err = c.print(a, &v)
			}
			if err != nil {
				return err
			}
			if len(v.Damaged) > 0 {
				corruption = cmp.Or(corruption, error(errs.New(errs.Corrupt, "timeline %s has %s", v.Timeline, display.Count(uint64(len(v.Damaged)), "missing or corrupt object"))))
			}
		}
		return corruption
	})
}

// verify reads all objects of a timeline and, with --restore and if they are intact, tests a restore.
func (c *backupVerifyCmd) verify(a *command.App, repo *repository.Repository, s *repository.Summary, target repository.Target) (timelineVerification, error) {
	v := timelineVerification{Timeline: s.ID, State: "intact"}
	damaged := func(key, problem string) {
		v.State, v.Damaged = "damaged", append(v.Damaged, client.DamagedObject{Key: cmp.Or(key, s.ID+"/"), Problem: problem})
	}
	if s.Damage != nil && errs.CodeOf(s.Damage) != errs.Corrupt {
		return v, fmt.Errorf("load timeline %s: %w", s.ID, s.Damage)
	}
	if s.Catalog == nil {
		damaged(repository.DamagedKey(s.Damage), s.Damage.Error())
		return v, nil
	}
	line := command.StartProgress(a.Env, "verifying", "MiB")
	defer line.Finish()
	phase := func(verb string) func(done, total int64) {
		return func(done, total int64) { line.SetPhase(verb, done>>20, float64(done)/float64(max(total, 1))) }
	}
	found, err := repo.Verify(a.Ctx, s.Catalog, repository.VerifyOptions{All: true, Progress: phase("verifying")})
	if err != nil {
		return v, err
	}
	v.Objects, v.ReadBytes = found.Objects, found.BytesRead
	for _, p := range found.Unrepaired() {
		damaged(p.Key, p.Reason)
	}
	if err := s.Catalog.CheckRestorable(target); err != nil && len(v.Damaged) == 0 {
		damaged("", err.Error())
	}
	if !c.Restore || len(v.Damaged) > 0 {
		return v, nil
	}
	scratch, err := os.MkdirTemp("", "gesta-verify-")
	if err != nil {
		return v, err
	}
	defer os.RemoveAll(scratch)
	plan, report, err := restore.Verify(a.Ctx, repo, v.Timeline, target, scratch, phase("restoring"))
	if err != nil {
		return v, err
	}
	v.RestoredTo = restoreTime(plan.Time)
	for _, s := range report.Shards {
		v.RestoredEvents += s.Events
	}
	return v, nil
}

func (c *backupVerifyCmd) print(a *command.App, v *timelineVerification) error {
	if c.JSON() {
		return a.PrintJSON(v)
	}
	pairs := []string{"timeline", v.Timeline, "state", v.State, "read", display.Count(uint64(v.Objects), "object") + ", " + display.BytesText(uint64(v.ReadBytes))}
	for _, d := range v.Damaged {
		pairs = append(pairs, "damaged", d.Key+": "+d.Problem)
	}
	if v.RestoredTo != "" {
		pairs = append(pairs, "restored", fmt.Sprintf("%s up to %s; no corruption found", display.Count(v.RestoredEvents, "event"), v.RestoredTo))
	}
	return a.PrintDetails(command.OutputFlag{}, pairs...) // never truncated, because it names objects
}
