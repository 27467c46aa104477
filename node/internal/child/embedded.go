package child

import (
	"context"
	"io"

	"symkeep/internal/files/embedded"
)

// EmbedsSource reports whether a file contains source code: see embedded.HasSource.
func (r Runner) EmbedsSource(ctx context.Context, file io.ReaderAt, size int64) (bool, error) {
	last, err := r.runOnFile(ctx, "searching a file for source code", requestLine{Embedded: &nodeFileRequest{size}}, file, size)
	if err != nil {
		return false, err
	}
	if last.Embeds == nil {
		return false, errNoResult
	}
	return *last.Embeds, nil
}

// answerEmbedded runs that job in the child.
func answerEmbedded(ctx context.Context, e nodeFileRequest, r request, a *answer) (lastAnswer, error) {
	found, err := embedded.HasSource(ctx, &nodeFile{size: e.Size, request: r, answer: a}, e.Size)
	return lastAnswer{Embeds: &found}, err
}
