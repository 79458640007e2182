package importer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

// typeVersion is the complete document of one version of a type.
type typeVersion struct {
	config
	parsed *document.Document
	number int
	file   string // empty for a placeholder
}

// baseName returns the name of the version's file, without the extension.
func (v typeVersion) baseName() string { return fmt.Sprint(url.PathEscape(v.ID), ".", v.number) }

// readTypes returns all versions of all types, oldest first. It checks the operator's files against the little that
// Committed reports about them.
func (m *migration) readTypes(ctx context.Context, c catalog) (all []typeVersion, err error) {
	var missing []string
	for _, typ := range c.of(document.KindType) {
		if summary, err := typ.parse(); err == nil {
			typ.EntityKind = cmp.Or(typ.EntityKind, summary.Type.EntityKind)
			typ.Discriminator = cmp.Or(typ.Discriminator, summary.Type.Discriminator)
		}
		previous := &document.Document{Type: &document.Type{}}
		for number := 1; number <= typ.Versions; number++ {
			v, err := m.readType(ctx, typ, number, previous)
			if err != nil {
				return nil, err
			}
			if v.file == "" {
				missing = append(missing, v.baseName()+".toml")
			}
			all, previous = append(all, v), v.parsed
		}
	}
	if len(missing) > 0 && !m.WithoutSchemas {
		return nil, errs.New(errs.Invalid, "Committed does not return the schemas and migrations of types, so each version "+
			"needs its original document; put %s in a directory and pass it with --types, or pass --without-schemas to "+
			"import these versions without validation and migrations", strings.Join(missing, ", "))
	}
	return all, nil
}

func (m *migration) readType(ctx context.Context, typ config, number int, previous *document.Document) (typeVersion, error) {
	v := typeVersion{config: typ, number: number}
	summary, err := m.From.typeVersion(ctx, typ.ID, number)
	if err != nil {
		return v, err
	}
	v.Name = summary.Name
	if err := v.load(m.TypesDir); err != nil {
		return v, errs.New(errs.Invalid, "cannot read version %d of %s: %w", number, typ, err)
	}
	if v.file == "" {
		v.setPlaceholder(previous.Type)
	}
	v.parsed, err = v.parse()
	if err == nil {
		err = v.check(previous)
	}
	if err != nil {
		source := cmp.Or(v.file, "Committed's summary")
		return v, errs.New(errs.Invalid, "%s cannot be version %d of %s: %s", source, number, typ, errs.As(err).Message)
	}
	return v, nil
}

// load reads the version's file, if a directory has one.
func (v *typeVersion) load(dir string) error {
	if dir == "" {
		return nil
	}
	if _, err := os.Stat(dir); err != nil {
		return err
	}
	names := []string{v.baseName()}
	if v.Versions == 1 {
		names = append(names, url.PathEscape(v.ID))
	}
	for _, name := range names {
		for extension, mimeType := range map[string]string{".toml": mimeTOML, ".json": mimeJSON} {
			file := filepath.Join(dir, name+extension)
			text, err := readDocument(file)
			switch {
			case errors.Is(err, fs.ErrNotExist):
				continue
			case err != nil:
				return err
			case v.file != "":
				return fmt.Errorf("both %s and %s exist; remove one", v.file, file)
			}
			v.file = file
			v.MimeType, v.Data = mimeType, text
		}
	}
	return nil
}

func readDocument(file string) (string, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, document.MaxBytes+1))
	if len(text) > document.MaxBytes {
		return "", fmt.Errorf("%s exceeds %d bytes", file, document.MaxBytes)
	}
	return string(text), err
}

// setPlaceholder sets a document that validates nothing. Its schema differs from the previous one, because the version
// number would not increase otherwise.
func (v *typeVersion) setPlaceholder(previous *document.Type) {
	head := map[string]any{"name": v.Name, "schemaType": "JSONSchema", "entityKind": previous.EntityKind}
	head["schema"] = fmt.Sprintf(`{"description": "The schema of version %d was not imported."}`, v.number)
	if v.number == v.Versions {
		head["entityKind"], head["discriminator"] = v.EntityKind, v.Discriminator
	}
	text, _ := json.Marshal(map[string]any{"type": head, "migration": map[string]bool{"none": true}}) // always encodes
	v.MimeType, v.Data = mimeJSON, string(text)
}

func (v *typeVersion) check(previous *document.Document) error {
	t := v.parsed.Type
	sameKind := strings.EqualFold(t.EntityKind, v.EntityKind) && t.Discriminator == v.Discriminator
	switch {
	case v.parsed.Name != v.Name:
		return document.FieldError("type.name", "is %.80q, but Committed has %.80q", v.parsed.Name, v.Name)
	case v.number == v.Versions && !sameKind:
		return document.FieldError("type.entityKind", "and type.discriminator are %.80q and %.80q in Committed",
			v.EntityKind, v.Discriminator)
	case v.parsed.IsSameVersion(previous):
		return document.FieldError("type.schema", "is that of the previous version, as are type.name and type.validate")
	case v.number > 1 && !t.Migration:
		return document.FieldError("migration", "is missing")
	}
	return nil
}

// copyTypes posts the versions that Gesta lacks, and corrections of its current ones.
func (m *migration) copyTypes(ctx context.Context, versions []typeVersion) error {
	present, err := m.To.list(ctx, document.KindType)
	if err != nil {
		return err
	}
	for _, v := range versions {
		current, _ := present.find(v.String())
		if v.number <= current.Versions {
			v.Data, err = m.matchStoredType(ctx, v, current)
			if err != nil {
				return err
			}
		}
		if v.number < current.Versions || (v.number == current.Versions && v.Data == current.Data) {
			continue
		}
		if _, err := m.To.post(ctx, pathOf(v.Kind, v.ID), v.config); errs.CodeOf(err) == errs.Invalid {
			return withRemedy(err, "correct %s", cmp.Or(v.file, v.String()))
		} else if err != nil {
			return err
		}
	}
	return nil
}

// matchStoredType returns the text of v with the line endings of the version that Gesta has, since they are part of a
// multi-line schema. It fails if that version differs from v and cannot be corrected.
func (m *migration) matchStoredType(ctx context.Context, v typeVersion, current config) (string, error) {
	stored, err := m.To.typeVersion(ctx, v.ID, v.number)
	if err != nil {
		return "", err
	}
	d, err := stored.parse()
	if err != nil {
		return "", err
	}
	withLF := strings.ReplaceAll(v.Data, "\r\n", "\n")
	for _, text := range []string{v.Data, withLF, strings.ReplaceAll(withLF, "\n", "\r\n")} {
		v.Data = text
		parsed, err := v.parse()
		if err != nil {
			continue // the longer line endings can exceed the size limit
		}
		transformFits := v.number == current.Versions || d.Type.Transform == parsed.Type.Transform
		if d.IsSameVersion(parsed) && transformFits && current.Versions <= v.Versions {
			return text, nil
		}
	}
	return "", errs.New(errs.Conflict, "Gesta has other versions of %s, which cannot be replaced; %s", v, emptyTarget)
}
