package webui

import (
	"net/netip"
	"net/url"
	"slices"

	"symkeep/internal/api"
)

// builds has the settings with which builds push their symbols.
type builds struct {
	Token  bool // builds need one
	HTTPS  bool
	Guides []guide // the last one is for any shell
}

// Shell returns the guide that needs no CI system.
func (b builds) Shell() guide { return b.Guides[len(b.Guides)-1] }

// A download says how a machine gets the program from this node.
type download struct {
	Programs []api.Program
	Guide    guide
}

func (s server) download(programs []api.Program) download {
	from := s.pushURL() + api.ProgramsPath
	g := guide{ID: "program", Program: "With curl", Where: "Run this in a directory that is on the PATH. No token is required.",
		Settings: []string{"curl " + s.ifOwn("--cacert ca.crt ") + "-fo symkeep.new " + from + "$(uname -s)-$(uname -m) && chmod +x symkeep.new && mv symkeep.new symkeep"}}
	if slices.ContainsFunc(programs, func(p api.Program) bool { return p.System == "windows-amd64" }) {
		g.Settings = append(g.Settings, "curl.exe "+s.ifOwn("--cacert ca.crt --ssl-no-revoke ")+"-fo symkeep.exe "+from+"windows-amd64")
	}
	if isHTTPS(from) && !s.own {
		g.Note = "If the cluster uses its self-signed certificate, add --cacert ca.crt, and on Windows also --ssl-no-revoke."
	}
	return download{programs, g}
}

// ifOwn returns text if builds get the cluster's own certificate.
func (s server) ifOwn(text string) string {
	if s.own && isHTTPS(s.pushURL()) {
		return text
	}
	return ""
}

// pushURL returns the address for builds. Nodes refuse their tokens over plain HTTP from another machine.
func (s server) pushURL() string {
	u, err := url.Parse(s.url)
	if err != nil || !s.pushToken || u.Hostname() == "localhost" {
		return s.url
	}
	if ip, err := netip.ParseAddr(u.Hostname()); err != nil || !ip.IsLoopback() {
		u.Scheme = "https"
	}
	return u.String()
}

func (s server) builds() builds {
	push := func(version string) string {
		return "symkeep push " + s.ifOwn("--ca ca.crt ") + "--server " + s.pushURL() + " --product app --version " + version + " --sources --require lines build/"
	}
	ifToken := s.ifPushToken
	jenkins := "sh '" + push(`"${TAG_NAME:-$BUILD_NUMBER}"`) + "'"
	shell := []string{push("1.0")}
	if s.pushToken {
		shell = []string{"symkeep login " + s.ifOwn("--ca ca.crt ") + s.pushURL(), push("1.0")}
		jenkins = "withCredentials([string(credentialsId: 'symkeep', variable: 'SYMKEEP_TOKEN')]) {\n  " + jenkins + "\n}"
	}
	return builds{Token: s.pushToken, HTTPS: isHTTPS(s.pushURL()), Guides: []guide{
		{ID: "github", Program: "GitHub Actions", Where: "Add this step after the build." + ifToken(" Store the token in a repository secret named SYMKEEP_TOKEN."),
			Settings: []string{"- run: " + push(`"$VERSION"`) + "\n  shell: bash\n  env:\n    VERSION: ${{ github.ref_type == 'tag' && github.ref_name || github.run_number }}" +
				ifToken("\n    SYMKEEP_TOKEN: ${{ secrets.SYMKEEP_TOKEN }}")}},
		{ID: "gitlab", Program: "GitLab CI", Where: "Add this line to the job's script." + ifToken(" Store the token in a masked project variable named SYMKEEP_TOKEN."),
			Settings: []string{"- " + push(`"${CI_COMMIT_TAG:-$CI_PIPELINE_IID}"`)}},
		{ID: "azure", Program: "Azure Pipelines", Where: "Add this step after the build." + ifToken(" Store the token in a secret pipeline variable named SYMKEEP_TOKEN."),
			Settings: []string{"- bash: " + push(`"$BUILD_BUILDNUMBER"`) + ifToken("\n  env:\n    SYMKEEP_TOKEN: $(SYMKEEP_TOKEN)")}},
		{ID: "jenkins", Program: "Jenkins", Where: "Add this to the steps of your build stage." + ifToken(" Store the token as a “Secret text” credential with the ID symkeep."),
			Settings: []string{jenkins}},
		{ID: "push", Program: "Command line", Where: "Run this after the build, using your own product name, version and output directory." + ifToken(" You only need to log in once, with a token that has the push-only or pusher role.") +
			s.ifOwn(" Download ca.crt from the Connect page."),
			Settings: shell},
	}}
}
