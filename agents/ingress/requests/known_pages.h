// Remembers which pages answer, to tell a page that has disappeared from one that a scanner has
// made up. Its memory is fixed: pages that are asked for more often displace the others. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

namespace kubus::ingress {

class KnownPages {
 public:
  struct Answer {
    uint64_t rule = 0, edition = 0;  // as in Rule
  };

  // `host`: that of the rule. `request`: method, path and query. `now`: Unix seconds.
  void add(std::string_view host, std::string_view request, Answer answer, int64_t now) {
    pages_.resize(kPages);
    size_t hash = hash_of(host, request);
    Page& page = pages_[hash % kPages];
    if (page.hash != hash && page.answers > 0) return void(--page.answers);
    page = {hash, answer, static_cast<uint32_t>(now), std::min(page.answers + 1, kMaxAnswers)};
  }

  // Returns the last answer, if there were several and that one is less than a day old. Else its
  // rule is 0.
  Answer last_answer(std::string_view host, std::string_view request, int64_t now) const {
    if (pages_.empty()) return {};
    size_t hash = hash_of(host, request);
    const Page& page = pages_[hash % kPages];
    bool known = page.hash == hash && page.answers >= kMinAnswers && now - page.at < kKeepSeconds;
    return known ? page.last : Answer();
  }

  static constexpr int64_t kKeepSeconds = 86'400;

 private:
  static constexpr size_t kPages = 8192;
  static constexpr uint32_t kMinAnswers = 3, kMaxAnswers = 16;
  struct Page {
    size_t hash = 0;
    Answer last;
    uint32_t at = 0, answers = 0;
  };
  static size_t hash_of(std::string_view host, std::string_view request) {
    return 31 * std::hash<std::string_view>()(host) + std::hash<std::string_view>()(request);
  }

  std::vector<Page> pages_;
};

}  // namespace kubus::ingress
