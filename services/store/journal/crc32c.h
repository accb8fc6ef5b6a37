// The checksum of segments, tables and tokens.
#pragma once

#include "services/history/records/file/crc32c.h"

namespace kubus::store {

using archive::crc32c;

}  // namespace kubus::store
