#include "services/history/outline/question.h"

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/strings.h"

namespace kubus::outline {
namespace {

template <class Asked, class F>
void each_member(Asked& q, F f) {
  f("timeline", q.timeline);
  f("since", q.since);
  f("until", q.until);
  f("namespace", q.ns);
  f("search", q.search);
  f("limit", q.limit);
  f("offset", q.offset);
  f("buckets", q.buckets);
  f("workloads", q.workloads);
  f("nodes", q.nodes);
  f("programs", q.programs);
  f("older", q.older);
  f("partial", q.partial);
}

}  // namespace

std::string Question::text() const {
  boost::json::object out;
  each_member(*this, [&](const char* name, const auto& member) { out[name] = member; });
  return boost::json::serialize(out);
}

Result<Question> Question::parse(std::string_view text) {
  constexpr size_t kMaxBytes = 4096;
  boost::json::error_code failure;
  boost::json::value value = boost::json::parse(text.substr(0, kMaxBytes), failure);
  if (failure || !value.is_object())
    return Error(Code::kBadRequest, "the question is no JSON object of up to 4 KiB in UTF-8");
  Question out;
  std::string wrong;
  each_member(out, [&]<class T>(const char* name, T& member) {
    const auto* given = value.as_object().if_contains(name);
    if (given == nullptr) return;
    auto typed = boost::json::try_value_to<T>(*given);
    if (typed) {
      member = *typed;
    } else {
      wrong = name;
    }
  });
  if (!wrong.empty()) return Error(Code::kBadRequest, wrong + " has the wrong type");
  out.search = to_lower(out.search);
  out.limit = std::min(out.limit, out.timeline ? kMaxRows : kMaxListed);
  out.offset = std::min<uint64_t>(out.offset, UINT32_MAX);
  out.buckets = std::clamp<uint64_t>(out.buckets, 1, kMaxBuckets);
  return out;
}

}  // namespace kubus::outline
