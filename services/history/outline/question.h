// A question about the outline, as the gateway sends it to the store. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"

namespace kubus::outline {

inline constexpr uint64_t kMaxListed = 2000, kMaxRows = 500, kMaxBuckets = 1000;

// The members are the parameters of docs/reference/history-api.md.
struct Question {
  bool timeline = false;  // else the overview
  uint64_t since = 0,
           until = 0;  // revisions; 0: the ends of the history. An overview is at `until`
  std::string ns, search;
  uint64_t limit = 0, offset = 0, buckets = 1;
  bool workloads = true, nodes = true;  // the parts that are listed
  bool programs = false;                // their changes too
  bool older = false;                   // a timeline may begin before the exact history
  bool partial = false;                 // an overview may lack earlier changes rather than wait

  std::string text() const;
  // Lowers numbers to their maximum. kBadRequest: it is malformed.
  static Result<Question> parse(std::string_view text);
};

}  // namespace kubus::outline
