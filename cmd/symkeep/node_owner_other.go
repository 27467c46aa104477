//go:build !unix

package main

func explainOwner(_ string, err error) error { return err }
