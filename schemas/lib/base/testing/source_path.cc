#include "schemas/lib/base/testing/source_path.h"

namespace kubus {

std::string source_path(const std::string& from_root) {
  return KUBUS_SOURCE "/" + from_root;
}

}  // namespace kubus
