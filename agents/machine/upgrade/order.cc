#include "agents/machine/upgrade/order.h"

#include <boost/json.hpp>
#include <charconv>

#include "bus/kit/requests.h"
#include "schemas/lib/base/hex.h"

namespace kubus::machine {

Result<UpgradeOrder> parse_upgrade_order(std::string_view text) {
  constexpr size_t kHexDigits = 64;
  UpgradeOrder out;
  std::from_chars(text.data(), text.data() + text.size(), out.port);
  out.digest = text.substr(text.find('/') + 1);
  if (out.str() == text && is_hex(out.digest, kHexDigits)) return out;
  return Error(Code::kBadRequest, std::string(kUpgradeOrder) + " must have the form PORT/DIGEST");
}

ObjectKey node_key(const std::string& node) {
  return {&schema::builtin_kind("", "nodes"), "", node};
}

Status annotate_upgrade(Session& session, const std::string& node, const std::string& order,
                        const std::string& error) {
  boost::json::object annotations{{kUpgradeOrder, nullptr}, {kUpgradeError, nullptr}};
  if (!order.empty()) annotations[kUpgradeOrder] = order;
  if (!error.empty()) annotations[kUpgradeError] = error;
  boost::json::object patch{{"metadata", {{"annotations", annotations}}}};
  auto answer =
      session.call(kit::merge_patch_request(node_key(node), boost::json::serialize(patch), {}));
  return answer ? Status() : Status(answer.error());
}

std::string upgrade_lock(const Layout& layout) {
  return layout.run() + "/upgrade.lock";
}

}  // namespace kubus::machine
