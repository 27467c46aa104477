package acl

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/windows"
)

// ServiceSID identifies the account NT SERVICE\symkeep on every machine, because Windows derives it from the name of the service.
const ServiceSID = "S-1-5-80-657733584-204244672-404871061-3125078259-3942866062"

// A List is an access control list in SDDL. It inherits nothing, and applies to everything below its directory.
type List string

// Administrators and the system have all rights in both lists.
const (
	ServiceReads  = administrators + "(A;OICI;FRFX;;;" + ServiceSID + ")"
	ServiceWrites = administrators + "(A;OICI;FA;;;" + ServiceSID + ")"

	administrators List = "D:P(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)"
)

// Private returns the list for the data of a node. It includes the service, so that the service can use a directory that an
// administrator has restored. It names the caller unless the caller has access as an administrator.
func Private() (List, error) {
	token := windows.GetCurrentProcessToken()
	user, err := token.GetTokenUser()
	if err != nil || token.IsElevated() {
		return ServiceWrites, err
	}
	return ServiceWrites + List("(A;OICI;FA;;;"+user.User.Sid.String()+")"), nil
}

// MkdirPrivate creates a directory that other users cannot read. It does not change an existing directory.
func MkdirPrivate(dir string) error {
	l, err := Private()
	if err != nil {
		return err
	}
	return l.Mkdir(dir)
}

// Mkdir creates a directory that has the list from its first moment. It does not change an existing directory.
func (l List) Mkdir(dir string) error {
	if fi, err := os.Stat(dir); err == nil && fi.IsDir() {
		return nil
	}
	sd, err := windows.SecurityDescriptorFromString(string(l))
	if err != nil {
		return err
	}
	name, err := windows.UTF16PtrFromString(dir)
	if err := errors.Join(err, os.MkdirAll(filepath.Dir(filepath.Clean(dir)), 0o755)); err != nil {
		return err
	}
	attributes := windows.SecurityAttributes{SecurityDescriptor: sd}
	attributes.Length = uint32(unsafe.Sizeof(attributes))
	return pathError("mkdir", dir, windows.CreateDirectory(name, &attributes))
}

// Protect creates a directory with the list, or sets the list of a directory that inherits its rights. It keeps a list that
// inherits nothing, because an administrator may have extended it.
func (l List) Protect(dir string) error {
	if err := l.Mkdir(dir); err != nil {
		return err
	}
	sd, err := windows.GetNamedSecurityInfo(dir, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return pathError("read the permissions of", dir, err)
	}
	if control, _, err := sd.Control(); err != nil || control&windows.SE_DACL_PROTECTED != 0 {
		return err
	}
	if sd, err = windows.SecurityDescriptorFromString(string(l)); err != nil {
		return err
	}
	return set(dir, sd, windows.PROTECTED_DACL_SECURITY_INFORMATION)
}

// Copy gives the file to the rights of the file from, and lets it inherit from its directory.
func Copy(from, to string) error {
	sd, err := windows.GetNamedSecurityInfo(from, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return pathError("read the permissions of", from, err)
	}
	return set(to, sd, windows.UNPROTECTED_DACL_SECURITY_INFORMATION)
}

func set(path string, sd *windows.SECURITY_DESCRIPTOR, inheritance windows.SECURITY_INFORMATION) error {
	list, _, err := sd.DACL()
	if err == nil {
		err = windows.SetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION|inheritance, nil, nil, list, nil)
	}
	return pathError("set the permissions of", path, err)
}

func pathError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: path, Err: err}
}
