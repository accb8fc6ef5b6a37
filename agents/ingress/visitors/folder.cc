#include "agents/ingress/visitors/folder.h"

#include "agents/ingress/config/files.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"

namespace kubus::ingress::visitors {

std::set<Endpoint> Folder::listeners() const {
  constexpr std::string_view kBind = "  bind ";
  std::set<Endpoint> out;
  for (std::string_view line : read_lines(haproxy + "/" + kMainFile)) {
    if (!line.starts_with(kBind)) continue;
    line.remove_prefix(kBind.size());
    std::string address(take_until(&line, ':'));
    if (auto port = leading_integer<uint16_t>(line); port != 0) out.insert({address, port});
  }
  return out;
}

}  // namespace kubus::ingress::visitors
