#include "cli/requests/route_table.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/objects/printer.h"
#include "cli/streams/pod_streams.h"
#include "schemas/lib/base/printable.h"
#include "services/history/kept/gauges.h"

namespace kubus::cli {
namespace {

constexpr int64_t kTableSeconds = 60;

void add_cells(const requests::Tally& tally, std::vector<std::string>* row) {
  uint64_t all = tally.total();
  row->push_back(fmt::format("{:.2f}", requests::share_of(all, kTableSeconds)));
  for (std::string cell : {requests::percent_text(requests::share_of(tally.errors(), all)),
                           requests::percent_text(requests::share_of(tally.client_errors(), all)),
                           requests::latency_text(tally.quantile_ms(0.5)),
                           requests::latency_text(tally.quantile_ms(0.95))}) {
    std::erase(cell, ' ');
    row->push_back(all == 0 ? "-" : cell);
  }
}

}  // namespace

Status print_route_table(Session& session, const RouteTable& table) {
  constexpr int64_t kSecondNs = 1'000'000'000;
  int64_t until = table.at_ns / kSecondNs;
  bool recent = session.now_ns() / kSecondNs - until < requests::kRecentSeconds - kTableSeconds;
  until -= until % (recent ? requests::kIntervalSeconds : kTableSeconds);
  kept::Query query{
      .until_ns = until * kSecondNs, .step_seconds = kTableSeconds, .detailed = table.by_pod};
  auto measured =
      kept::Gauges(session, fetch_for(session)).requests(table.ns, query, until - kTableSeconds);
  if (!measured) return measured.error();
  if (measured->unserved && !table.routes.empty())
    measured->missing.emplace_back(kept::kNoNodeServes);
  std::map<requests::RouteName, std::map<requests::Place, requests::Tally>> sums;
  for (requests::Figures& figures : measured->figures)
    sums[figures.route] = std::move(figures.rows);

  std::vector<std::vector<std::string>> rows{
      {"NAMESPACE", "NAME", "RULE", "POD", "REQUESTS/S", "5XX", "4XX", "MEDIAN", "P95"}};
  for (const Object& route : table.routes) {
    requests::RouteName name{std::string(route.ns()), route.kind().resource,
                             std::string(route.name())};
    if (sums[name].empty()) sums[name].emplace();
    auto cell = [](const std::string& text) { return text.empty() ? "-" : printable(text); };
    for (const auto& [place, tally] : sums[name]) {
      rows.push_back({name.ns, name.name, cell(place.rule), cell(place.pod)});
      add_cells(tally, &rows.back());
    }
  }
  for (std::vector<std::string>& row : rows) {
    if (!table.by_pod) row.erase(row.begin() + 2, row.begin() + 4);
    if (!table.ns.empty()) row.erase(row.begin());
  }
  std::fputs(align(rows).c_str(), stdout);
  if (measured->missing.empty()) return {};
  return Error(Code::kUnavailable, fmt::to_string(fmt::join(measured->missing, "\n  ")));
}

}  // namespace kubus::cli
