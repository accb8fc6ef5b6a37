#include "services/common/kinds/requests/limits.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/requests/figures.h"

namespace kubus::requests {
namespace {

Result<Limit> parse_share(std::string_view text) {
  auto percent =
      text.ends_with('%') ? parse_real(trimmed(text.substr(0, text.size() - 1))) : std::nullopt;
  if (percent && *percent >= 0.1 && *percent <= 99) return Limit{.share = *percent / 100};
  return Error(Code::kInvalid, "takes off, or a share from 0.1% to 99%");
}

Result<Limit> parse_latency(std::string_view text) {
  constexpr double kSlowShare = 0.05;
  for (size_t i = 0; i < kBoundsMs.size(); ++i) {
    if (parse_duration(text) == std::chrono::milliseconds(kBoundsMs[i]))
      return Limit{.share = kSlowShare, .bucket = i};
  }
  return Error(Code::kInvalid,
               fmt::format("takes off, or one of {}ms", fmt::join(kBoundsMs, "ms, ")));
}

}  // namespace

Result<Limits> parse_limits(std::string_view text) {
  constexpr std::array<std::string_view, kSignals.size()> kNames = {"errors", "missing", "latency"};
  constexpr size_t kMaxShown = 40;
  Limits out;
  text = trimmed(text);
  if (text == "off") {
    out.all.fill({.off = true});
    return out;
  }
  while (!text.empty()) {
    std::string_view value = take_until(&text, ','), name = trimmed(take_until(&value, '='));
    value = trimmed(value);
    auto index = static_cast<size_t>(std::ranges::find(kNames, name) - kNames.begin());
    if (index == kNames.size())
      return Error(Code::kInvalid,
                   fmt::format("\"{}\" is none of {}", printable(name.substr(0, kMaxShown)),
                               fmt::join(kNames, ", ")));
    Result<Limit> limit = Limit{.off = true};
    if (value != "off") limit = name == "latency" ? parse_latency(value) : parse_share(value);
    if (!limit) return Error(Code::kInvalid, fmt::format("{} {}", name, limit.error().message));
    out.all[index] = *limit;
  }
  return out;
}

Limits limits_in(std::string_view text) {
  auto limits = parse_limits(text);
  return limits ? *limits : Limits();
}

}  // namespace kubus::requests
