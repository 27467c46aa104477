package child

import (
	"context"
	"io"

	"symkeep/internal/symfile/fingerprint"
)

// Fingerprint returns the fingerprint of a file. It is empty if the file has no code, or its headers are malformed.
func (r Runner) Fingerprint(ctx context.Context, file io.ReaderAt, size int64) (fingerprint.Fingerprint, error) {
	last, err := r.runOnFile(ctx, "hashing the code of a file", requestLine{Fingerprint: &nodeFileRequest{size}}, file, size)
	if err != nil {
		return "", err
	}
	return last.Fingerprint, nil
}

// answerFingerprint runs that job in the child.
func answerFingerprint(file nodeFileRequest, r request, a *answer) (lastAnswer, error) {
	code, _ := fingerprint.Read(&nodeFile{size: file.Size, request: r, answer: a}, file.Size) // the node notices if it could not send a block
	return lastAnswer{Fingerprint: code}, nil
}
