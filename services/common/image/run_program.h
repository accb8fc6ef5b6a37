// The former place of run_program().
#pragma once

#include "services/common/os/programs.h"

namespace kubus::agents {
using kubus::Ended, kubus::run_program;
}
