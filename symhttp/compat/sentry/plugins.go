package sentry

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"symkeep/internal/api/upload"
	"symkeep/internal/files/container"
	"symkeep/internal/render/remedy"
	"symkeep/symhttp"
	"symkeep/symhttp/compat"
)

type login struct {
	Auth struct {
		Scopes []string `json:"scopes"`
	} `json:"auth"`
}

// showLogin answers `sentry-cli info`. Sentry's plugins for MSBuild and fastlane upload only if this command succeeds.
func showLogin(*symhttp.Request) (l login, _ error) {
	l.Auth.Scopes = []string{"project:write"}
	return l, nil
}

type user struct {
	ID string `json:"id"`
}

// showUser answers `sentry info`.
func showUser(*symhttp.Request) (user, error) { return user{ID: "0"}, nil }

// skipMappings answers `upload-proguard` of sentry-cli 2, which sends a zip, with an empty list of new files. It refuses a zip with
// other files, because the client would take them for stored.
func (h handler) skipMappings(rq *symhttp.Request) ([]storedFile, error) {
	if _, err := productOf(rq); err != nil {
		return nil, err
	}
	ctx := rq.Context()
	_, err := h.node.Submit(ctx, func(d upload.Draft) (upload.Description, error) {
		archive, err := compat.ReceiveArchive(rq, d)
		if err == nil {
			err = checkMappings(ctx, archive)
		}
		return upload.Description{}, err
	})
	if errors.Is(err, upload.ErrNoFiles) {
		return []storedFile{}, nil
	}
	return nil, err
}

func checkMappings(ctx context.Context, archive *io.SectionReader) error {
	src := container.Source{ReaderAt: archive, Size: archive.Size(), Name: "upload"}
	return blameBundle(container.WalkZip(ctx, src, container.NewBudget(container.DefaultLimits(), src.Size), func(m container.Member) error {
		if strings.HasPrefix(m.Path, "proguard/") {
			return nil
		}
		return symhttp.RefuseWith(http.StatusBadRequest, remedy.Say("upload it with `sentry-cli debug-files upload`"),
			"file %q is not a ProGuard mapping", symhttp.Clip(m.Path))
	}))
}

// skipMappingRelease answers the request that follows skipMappings if the command has --app-id, as in the plugin for Gradle.
func skipMappingRelease(rq *symhttp.Request) error {
	symhttp.Drain(rq.RequestCtx)
	rq.Server.Reply(rq.RequestCtx, http.StatusCreated, symhttp.Done{})
	return nil
}
