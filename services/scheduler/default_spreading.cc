#include "services/scheduler/default_spreading.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <string_view>
#include <vector>

namespace kubus::scheduler {
namespace {

constexpr size_t kSampledNodes = 100;
constexpr uint32_t kSampledWinners = 16;
constexpr int kNodeSkew = 3, kZoneSkew = 5;

// Returns all rows that fit, or a sample of them.
std::vector<Row> sample_rows(const View& view, Row rows, bus::Random& random) {
  // A step that is coprime to the number of rows visits each once. A long one avoids runs of
  // neighbours, which are often in the same zone.
  Row step = rows / 8 * 3 + 1;
  while (std::gcd(step, rows) != 1) ++step;
  std::vector<Row> out;
  auto row = static_cast<Row>(random.below(rows));
  for (Row i = 0; i < rows && out.size() < kSampledNodes; ++i, row = (row + step) % rows) {
    if (view.score(row) != Tournament::kExcluded) out.push_back(row);
  }
  if (out.size() < kSampledNodes) return out;
  // The sample may have missed the few nodes that the Pod prefers.
  uint32_t ties = view.ties();
  auto first = static_cast<uint32_t>(random.below(ties));
  for (uint32_t i = 0; i < std::min(ties, kSampledWinners); ++i)
    out.push_back(view.winner((first + i) % ties));
  return out;
}

// Returns a number for each row that grows with the siblings on its node and in its zone. Nodes
// without a zone count as one more zone.
std::vector<int64_t> sibling_penalties(const Snapshot& snapshot, const std::vector<Row>& rows,
                                       const Siblings& siblings) {
  std::vector<std::string_view> zones;
  for (Row row : rows) {
    std::string_view zone = snapshot.facts(row).zone;
    if (std::ranges::find(zones, zone) == zones.end()) zones.push_back(zone);
  }
  // A sibling weighs more where there are more domains to choose from.
  double per_node = std::log(static_cast<double>(rows.size() + 2));
  double per_zone = std::log(static_cast<double>(zones.size() + 2));
  auto count = [](const auto& counts, const auto& key) {
    auto at = counts.find(key);
    return at == counts.end() ? 0 : at->second;
  };
  std::vector<int64_t> out;
  out.reserve(rows.size());
  for (Row row : rows) {
    double penalty = count(siblings.by_row, row) * per_node + kNodeSkew - 1;
    if (zones.size() > 1)
      penalty += count(siblings.by_zone, snapshot.facts(row).zone) * per_zone + kZoneSkew - 1;
    out.push_back(std::llround(penalty));
  }
  return out;
}

}  // namespace

Row spread_siblings(const Snapshot& snapshot, const View& view, const Siblings& siblings,
                    int64_t weight, bus::Random& random, bool* by_chance) {
  std::vector<Row> rows = sample_rows(view, snapshot.rows(), random);
  std::vector<int64_t> penalties = sibling_penalties(snapshot, rows, siblings);
  auto [min, max] = std::ranges::minmax(penalties);
  std::vector<Row> winners;
  int64_t best = -1;
  for (size_t i = 0; i < rows.size(); ++i) {
    int64_t score = view.score(rows[i]) + weight * (kMaxScore * (max + min - penalties[i]) / max);
    if (score > best) winners.clear();
    best = std::max(best, score);
    if (score == best) winners.push_back(rows[i]);
  }
  if (winners.size() > 1 || rows.size() >= kSampledNodes) *by_chance = true;
  return winners[random.below(winners.size())];
}

}  // namespace kubus::scheduler
