package webui

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/upstream"
)

func TestClusterIsNotGreenWithAlarm(t *testing.T) {
	st := backedUp()
	wantPage(t, apiWithStatus(catalog.RoleOperator, st).visit("GET", clusterPath), 200, "message good", "n1", "!Feature level", "!/mnt/my backup")

	st.Alarms = []catalog.Alarm{{Node: "1", Code: catalog.AlarmClock, Text: "the clock is wrong"}}
	wantPage(t, apiWithStatus(catalog.RoleOperator, st).visit("GET", clusterPath), 200,
		"needs attention", "1 alarm is active", "The clock is wrong", `id="nodes"`, "!message good", "!What to do")

	st.Healthy, st.Replicating = false, true
	wantPage(t, apiWithStatus(catalog.RoleOperator, st).visit("GET", clusterPath), 200, "needs attention", "!No action is needed")
}

func TestClusterShowsAlarmOnce(t *testing.T) {
	st := backedUp()
	st.Alarms = []catalog.Alarm{{Node: "1", Code: catalog.AlarmDiskHung, Text: "a write hangs; check the disk"}}
	st.Healthy, st.Reasons = false, []string{"alarm disk-hung on n1: " + st.Alarms[0].Text}
	page := apiWithStatus(catalog.RoleOperator, st).visit("GET", clusterPath)
	wantPage(t, page, 200, "needs attention", "!re-created automatically")
	if n := strings.Count(page.Body.String(), "check the disk"); n != 1 {
		t.Errorf("the page gives the advice %d times, want once", n)
	}
}

func TestUpstreamsHaveMoved(t *testing.T) {
	st := backedUp()
	st.Upstreams = []upstream.State{{Name: "vendor", Health: upstream.HealthOK}}
	f := apiWithStatus(catalog.RoleReader, st)
	wantPage(t, f.visit("GET", settingsPath), 200, "Cluster URL", "vendor", "Feature level", "!<form class=\"filters")
	wantPage(t, f.visit("GET", clusterPath), 200, "!vendor")
	wantPage(t, f.visit("GET", clusterPath+"?export=csv&table=upstreams"), 200, "vendor,ok")
}
