package extract

import "symkeep/internal/files/container"

// SetLimits replaces the limits of archives.
func SetLimits(d *Dir, l container.Limits) { d.limits = l }

// SetSurveyAfter replaces the number of members after which all members are counted.
func SetSurveyAfter(d *Dir, members int) { d.surveyAfter = members }
