// The former place of the functions that sync files.
#pragma once

#include "services/common/os/files.h"
