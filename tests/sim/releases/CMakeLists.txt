component(release_judge PROGRAM kubus-release-judge DEPS kubus_plan_judge)
use_tcmalloc(kubus-release-judge)
