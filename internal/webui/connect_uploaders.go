package webui

import (
	"cmp"
	"strings"
)

// uploaders returns the settings for uploaders of other projects. docs/uploaders.md describes them.
func (s server) uploaders() []guide {
	return []guide{s.nuget(), s.symUpload(), s.sentryCLI(), s.sentry()}
}

// ifPushToken returns text if builds need a token.
func (s server) ifPushToken(text string) string {
	if s.pushToken {
		return text
	}
	return ""
}

func (s server) nuget() guide {
	index := s.pushURL() + "/api/nuget/index.json"
	source := " --source " + index + s.ifPushToken(` --api-key "$SYMKEEP_TOKEN"`)
	g := guide{ID: "nuget", Program: "dotnet nuget push",
		Where:    "Run one of these commands after pushing to your NuGet feed. The first uploads the PDBs. The second uploads the DLLs and the .snupkg file next to the package.",
		Settings: []string{"dotnet nuget push App.1.0.0.snupkg" + source, "dotnet nuget push App.1.0.0.nupkg" + source},
		Note:     "The product and version are taken from the NuGet package. If you have a .symbols.nupkg file, pass it to the first command."}
	if strings.HasPrefix(index, "http:") { // the SDKs 8 and 9 have no flag for this
		g.Where += " To allow plain HTTP, save the third snippet as nuget.config in the directory that contains the packages, and run the command there."
		g.Settings = append(g.Settings, `<configuration><packageSources><add key="symkeep" value="`+index+`" allowInsecureConnections="true" /></packageSources></configuration>`)
	}
	return g
}

// sentryToken returns the variable with the token. The clients need one even if the cluster is open.
func (s server) sentryToken() string {
	return "SENTRY_AUTH_TOKEN=" + cmp.Or(s.ifPushToken(`"$SYMKEEP_TOKEN"`), "none")
}

func (s server) sentry() guide {
	return guide{ID: "sentry-upload", Program: "sentry",
		Where: "Use this command with version 4 of Sentry's CLI, which is installed as both sentry and sentry-cli.",
		Settings: []string{
			s.sentryToken() + " SENTRY_URL=" + s.pushURL() +
				" SENTRY_CUSTOM_HEADERS=X-Symkeep-Version:1.0 sentry debug-files upload --org any --project app --include-sources build/",
		},
		Note: "The project name becomes the product name. If the command times out on a large upload, run it again to get the verdict."}
}

func (s server) sentryCLI() guide {
	return guide{ID: "sentry-cli", Program: "sentry-cli",
		Where: "Use this command with versions 2 and 3. It waits for the verdict even without --wait.",
		Settings: []string{
			s.sentryToken() + " sentry-cli --url " + s.pushURL() +
				" --header X-Symkeep-Version:1.0 debug-files upload --org any --project app --include-sources build/",
		},
		Note: "The project name becomes the product name. Without the header, all uploads on the same day count as one build."}
}

func (s server) symUpload() guide {
	target := s.pushURL() + "/api/breakpad/app"
	return guide{ID: "sym-upload", Program: "Breakpad sym_upload",
		Where: "Run one of these commands for each file. The first reports why a file failed validation, the second lets you set a version, and the third is for cmd.exe on Windows.",
		Settings: []string{
			"sym_upload -p sym-upload-v2 " + s.ifPushToken(`-k "$SYMKEEP_TOKEN" `) + "app.sym " + target,
			`sym_upload -v 1.0 app.sym "` + target + s.ifPushToken("?key=$SYMKEEP_TOKEN") + `"`,
			"symupload.exe -p app.exe " + target + " " + cmp.Or(s.ifPushToken("%SYMKEEP_TOKEN%"), "none"),
		},
		Note: "The last part of the URL is the product name. Without a version, all uploads on the same day count as one build."}
}
