#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/drain/moving.h"
#include "cli/objects/printer.h"
#include "cli/volumes/commands.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::cli {
namespace {

std::string mebibytes_in(const boost::json::value& value, std::string_view field) {
  constexpr double kMebibyte = 1 << 20;
  return fmt::format("{:.1f}Mi", static_cast<double>(number_in(value, field)) / kMebibyte);
}

Status run_pool(const Invocation& call, const std::string& node) {
  auto session = open_session(call);
  if (!session) return session.error();
  const auto report = ask_disk(**session, node, storage::kAskCatalog);
  if (!report) return report.error();
  if (value_in(*report, "subvolumes").is_null())
    return Error(Code::kUnavailable,
                 "node " + printable(node) + " runs an earlier release, and needs `kubus upgrade`");
  std::vector<std::vector<std::string>> rows{{"HOLDER", "FILES", "UNSHARED", "PATH"}};
  for (const boost::json::value& one : array_in(*report, "subvolumes")) {
    std::vector<std::string> holders;
    for (const boost::json::value& holder : array_in(one, "holders"))
      holders.push_back(printable(holder.as_string()));
    if (holders.empty()) holders.emplace_back("<being deleted>");
    rows.push_back({fmt::format("{}", fmt::join(holders, "; ")), mebibytes_in(one, "bytes"),
                    mebibytes_in(one, "ownBytes"), printable(text_in(one, "path"))});
  }
  fmt::print("{}", align(rows));
  return {};
}

}  // namespace

VolumeTopic pool_topic() {
  return {
      .commands =
          {{{"pool", "List all that a node's pool contains", "",
             "Copies share their unchanged data, so deleting one frees only its UNSHARED part."},
            "NODE",
            1,
            1,
            run_pool}},
      .examples = {{"kubus volume pool n1"}}};
}

}  // namespace kubus::cli
