#include "services/common/host/node/pool/standby_records.h"

#include <boost/json/parse.hpp>
#include <filesystem>

#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"

namespace kubus::pool {

bool has_automatic_source(const std::string& kubelet_dir) {
  std::error_code code;
  for (std::filesystem::directory_iterator at(kubelet_dir + "/standbys", code), end;
       !code && at != end; at.increment(code)) {
    if (at->path().extension() != ".json") continue;
    boost::system::error_code ignored;
    const boost::json::value record = boost::json::parse(read_or_empty(at->path()), ignored);
    if (text_in(record, "role") == "source" && flag_in(record, "automatic")) return true;
  }
  return false;
}

}  // namespace kubus::pool
