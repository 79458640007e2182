package resource

import (
	"strings"
	"testing"
	"time"
)

func readBackup(fields string) (*Backup, error) {
	all, err := Read(File{Text: []byte("{kind: backup, name: offsite, " + fields + "}")})
	if err != nil {
		return nil, err
	}
	return all[0].Body.(*Backup), nil
}

func TestBackupDefaults(t *testing.T) {
	b, err := readBackup("to: {directory: /mnt/backup}")
	if err != nil {
		t.Fatal(err)
	}
	if b.Every != Duration(5*time.Second) || *b.Keep != (BackupRetention{Window: Duration(14 * 24 * time.Hour)}) || b.Encryption != nil {
		t.Errorf("defaults are %+v, keep %+v", b, b.Keep)
	}
}

func TestBackupValidation(t *testing.T) {
	const dir = "to: {directory: /mnt/backup}, "
	for fields, want := range map[string]string{
		"to: {s3: {bucket: acme, prefix: /a/b/, endpoint: 'http://localhost:9000/', credentials: {secret: s3}}}": "",
		dir + "every: 1s, keep: {monthly: 12}, encryption: {key: [{secret: new}, {secret: old}]}":                "",

		"every: 5s":               "to is missing",
		"to: {}":                  "to ",
		"to: {directory: backup}": "to.directory",
		"to: {directory: /a, s3: {bucket: acme}}":                "to must have either",
		"to: {s3: {bucket: 's3://acme'}}":                        "to.s3.bucket",
		"to: {s3: {bucket: acme, prefix: a/../b}}":               "to.s3.prefix",
		"to: {s3: {bucket: acme, endpoint: s3.example.org}}":     "to.s3.endpoint",
		"to: {s3: {bucket: acme, endpoint: 'https://a.test/b'}}": "to.s3.endpoint",
		"to: {s3: {bucket: acme, credentials: 'id:hunter2'}}":    "to.s3.credentials",
		dir + "every: 999ms":                                     "every is 999ms",
		dir + "every: 2h":                                        "every is 2h",
		dir + "keep: {window: 5m}":                               "keep.window",
		dir + "keep: {monthly: -1}":                              "keep.monthly",
		dir + "encryption: {key: hunter2}":                       "encryption.key",
		dir + "encryption: {key: []}":                            "encryption.key",
		dir + "encryption: {key: {secret: A_B}}":                 "encryption.key",
	} {
		_, err := readBackup(fields)
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%s: got error %v, want %q", fields, err, want)
		}
	}
}

func TestBackupLocationOverlaps(t *testing.T) {
	dir := func(path string) BackupLocation { return BackupLocation{Directory: path} }
	s3 := func(endpoint, prefix string) BackupLocation {
		return BackupLocation{S3: &BackupS3{Bucket: "acme", Endpoint: endpoint, Prefix: prefix}}
	}
	for _, c := range []struct {
		a, b BackupLocation
		want bool
	}{
		{dir("/a"), dir("/a/"), true},
		{dir("/a"), dir("/a/b"), true},
		{dir("/a"), dir("/ab"), false},
		{dir("/acme"), s3("", ""), false},
		{s3("", ""), s3("", "a"), true},
		{s3("", "a"), s3("", "b"), false},
		{s3("https://a.test", "a"), s3("https://b.test", "a"), false},
	} {
		if c.a.Overlaps(c.b) != c.want || c.b.Overlaps(c.a) != c.want {
			t.Errorf("%s overlaps %s: want %v", c.a, c.b, c.want)
		}
	}
}
