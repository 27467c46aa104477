package view

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/raftfsm/schema"
)

// Revision returns the current revision of a section of the settings.
func (views Views) Revision(section catalog.Section) (catalog.Revision, error) {
	contents, err := views.sectionContents(section)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(contents)
	return catalog.Revision(fmt.Sprintf("%s.%x", section, sum[:8])), nil
}

// sectionContents returns the settings of a section as text. It omits what the cluster records by itself.
func (views Views) sectionContents(section catalog.Section) ([]byte, error) {
	head := views.head()
	all := head.Settings
	var part catalog.Settings
	switch section {
	case catalog.SectionAccess:
		part.Access = all.Access
	case catalog.SectionIgnored:
		part.IgnoredModules = all.IgnoredModules
	case catalog.SectionMail:
		part.MailFrom, part.MailTo, part.URL = all.MailFrom, all.MailTo, all.URL
	case catalog.SectionNotify:
		part.NotifyRules = all.NotifyRules
	case catalog.SectionPolicy:
		part.Policy = all.Policy
	case catalog.SectionReplication:
		part.Replicas, part.ScrubRate = all.Replicas, all.ScrubRate
		part.RepairDelay, part.RepairRate, part.RepairPaused = all.RepairDelay, all.RepairRate, all.RepairPaused
	case catalog.SectionRetention:
		part.Retention, part.PinTags, part.ExcludedTags = all.Retention, all.PinTags, all.ExcludedTags
	case catalog.SectionBucket:
		bucket := head.Bucket.BucketSettings
		bucket.Versioned, bucket.SameDisk = false, false
		return schema.MustJSON(bucket), nil
	case catalog.SectionUpstreams:
		contents := schema.MustJSON(append([]catalog.Upstream{}, head.Upstreams...))
		return append(contents, strings.Join(head.PublicNames, "/")...), nil
	case catalog.SectionTrust:
		rules, err := views.JobRules()
		return schema.MustJSON(rules), err
	case catalog.SectionAll:
		return views.allSections()
	default:
		return nil, errmsg.Errorf(catalog.ErrInvalid, "the settings have no section %.40q", section)
	}
	return schema.MustJSON(part), nil
}

func (views Views) allSections() (all []byte, err error) {
	for _, section := range catalog.Sections {
		contents, err := views.sectionContents(section)
		if err != nil {
			return nil, err
		}
		all = append(all, contents...)
	}
	return all, nil
}
