package raftfsm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// commandVersion is the version of every command's body that this build writes.
const commandVersion = 1

// MaxCommandBytes bounds one encoded command. Callers cut lists into chunks that
// stay below it.
const MaxCommandBytes = catalog.MaxChunkBytes

// ErrUndecodable is wrapped by every error of Decode.
var ErrUndecodable = errors.New("undecodable command")

// A Command is one entry of the replicated log. The commands of this package are
// the only implementations.
type Command interface{ apply(s *state) (any, error) }

// kinds has a zero command for each kind: the number that a command is stored under. It
// never changes its meaning.
var kinds = map[byte]Command{
	1: CreateCluster{}, 2: PutMember{}, 3: RemoveMember{}, 4: MarkSynced{}, 5: SetDraining{}, 6: PutSettings{},
	7: RaiseFeature{}, 8: Tick{},
	9: ChangeSettings{}, 10: ApplyLayout{}, 11: MarkLayoutSynced{}, 12: SetMaintenance{}, 13: RaiseAlarm{},
	14: ClearAlarm{}, 15: FreezeRetiring{},
	16: OpenPackage{}, 17: AddFiles{}, 18: RenewLease{}, 19: CommitPackage{}, 20: DeletePackage{},
	21: UndeletePackage{}, 22: RetryPackage{}, 23: PinPackage{}, 24: PurgePackage{}, 25: MarkPackagesUsed{},
	26: PutRounds{}, 27: MarkIncoming{}, 28: DiscardPackage{}, 31: MarkShare{},
	32: PutReceipts{}, 33: DropHolders{}, 34: RetireBlobs{}, 35: Sweep{},
	48: ClaimValidation{}, 49: RenewClaim{}, 50: ReleaseClaim{}, 51: AddKeys{}, 52: AddFindings{},
	53: RecordVerdict{}, 54: AddFindingLists{}, 55: RestoreKeys{}, 56: addCompactKeys{},
	64: MarkNotice{}, 65: CheckContents{}, 66: RetryNotices{},
	80: PutToken{}, 81: RevokeTokens{}, 82: MarkTokensUsed{}, 83: PutJobRule{}, 84: RemoveJobRule{},
	88: UpdateTokenOwner{},
	96: AddUpstream{}, 97: RemoveUpstream{}, 98: ChangePublicNames{},
	104: ReplaceSettings{},
	112: SetBucket{}, 113: MarkObjects{}, 114: RecordBucketTasks{}, 115: RecordChain{},
	128: ChangeAcceptances{}, 129: RecordGaps{}, 130: RecordBaselines{}, 131: RecordInventory{},
	136: RecordDependencies{}, 137: ForgetDependencies{}, 138: WithdrawDependencies{}, 139: PinRelease{}, 140: ExpirePackage{},
	141: PinCommit{}, 142: SetGapAlerts{}, 143: DetachRecords{}, 144: UnpinOtherTags{},
}

var numbers = func() map[reflect.Type]byte {
	m := make(map[reflect.Type]byte, len(kinds))
	for kind, c := range kinds {
		m[reflect.TypeOf(c)] = kind
	}
	return m
}()

func kindOf(c Command) byte { return numbers[reflect.TypeOf(c)] }

// Encode returns the log form of c: kind, version, JSON body. It refuses what
// Decode would not read and what is over MaxCommandBytes, because an entry that
// cannot be decoded stops every node; errors wrap catalog.ErrInvalid.
func Encode(c Command) ([]byte, error) {
	body, err := json.Marshal(c)
	if err != nil {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "command %T: %w", c, err)
	}
	b := append([]byte{kindOf(c), commandVersion}, body...)
	if len(b) > MaxCommandBytes {
		return nil, errmsg.New(catalog.ErrInvalid, remedy.Say("send smaller chunks"),
			"command %T is %d bytes long, but log entries are limited to %d", c, len(b), MaxCommandBytes)
	}
	if _, err := Decode(b); err != nil {
		return nil, errmsg.Errorf(catalog.ErrInvalid, "command %T: %w", c, err)
	}
	return b, nil
}

// Decode reads what Encode wrote and nothing else: an unknown kind, version or
// field, and trailing bytes, are errors that wrap ErrUndecodable. A leader calls
// it on every command another node forwards, before it proposes the bytes.
func Decode(b []byte) (Command, error) {
	if len(b) < 2 || len(b) > MaxCommandBytes {
		return nil, fmt.Errorf("the log entry is %d bytes long, expected 2 to %d: %w", len(b), MaxCommandBytes, ErrUndecodable)
	}
	zero, ok := kinds[b[0]]
	if !ok || b[1] != commandVersion {
		return nil, errmsg.New(ErrUndecodable, remedy.Say("upgrade this node"),
			"command kind %d, version %d is not supported by this build (command version %d)", b[0], b[1], commandVersion)
	}
	p := reflect.New(reflect.TypeOf(zero))
	d := json.NewDecoder(bytes.NewReader(b[2:]))
	d.DisallowUnknownFields()
	if err := d.Decode(p.Interface()); err != nil {
		return nil, fmt.Errorf("kind %d: %w: %w", b[0], err, ErrUndecodable)
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, fmt.Errorf("kind %d: unexpected data after the body: %w", b[0], ErrUndecodable)
	}
	c := p.Elem().Interface().(Command)
	if r, ok := c.(RaiseFeature); ok && r.Level > MaxFeature {
		return nil, errmsg.New(ErrUndecodable, remedy.Say("upgrade this node"),
			"feature level %d is too new: this build supports levels up to %d", r.Level, MaxFeature)
	}
	return c, nil
}
