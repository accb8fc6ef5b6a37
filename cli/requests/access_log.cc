#include "cli/requests/access_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <deque>

#include "cli/streams/pod_streams.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/kept/gauges.h"

namespace kubus::cli {
namespace {

// Holds one page of each node, and prints the oldest line until a page runs out.
class AccessLog {
 public:
  AccessLog(Session& session, const std::optional<ObjectKey>& route, const wire::ConnectT& options)
      : session_(session),
        fetch_(fetch_for(session)),
        place_{&schema::builtin_kind("", route ? "pods" : "nodes"), route ? route->ns : "", ""},
        owner_(route ? kept::owner_name(route->kind->kind, route->name) : ""),
        since_ns_(options.since),
        tail_(options.tail_lines),
        room_(static_cast<size_t>(options.limit_bytes.value_or(INT64_MAX))) {}

  // Prints the lines that earlier calls haven't, and returns a line for each node that failed.
  Result<inquiry::Notes> print_until(int64_t until_ns) {
    auto names = kept::serving_nodes(session_, place_, kept::kAccessLog);
    if (!names) return names.error();
    inquiry::Notes missing;
    if (names->empty()) missing.emplace_back(kept::kNoNodeServes);
    for (std::set<std::string> due = *names; !due.empty() && !full(); due = merge()) {
      auto failed = read_pages(due, until_ns);
      if (!failed) return failed.error();
      missing.insert(missing.end(), failed->begin(), failed->end());
    }
    // Whoever asked for a tail wants no older lines later. Nodes write with a short delay.
    constexpr int64_t kDelayNs = 3'000'000'000;
    if (std::exchange(tail_, std::nullopt)) since_ns_ = std::max(since_ns_, until_ns - kDelayNs);
    for (const std::string& line : std::exchange(last_, {})) print(line);
    if (std::fflush(stdout) != 0) room_ = 0;
    return missing;
  }
  bool full() const { return room_ == 0; }

 private:
  struct Node {
    int64_t read_to_ns = 0;
    std::deque<std::string> lines;
  };

  Result<inquiry::Notes> read_pages(const std::set<std::string>& names, int64_t until_ns) {
    kept::NodeQuestions questions{place_, kept::kAccessLog, {}};
    for (const std::string& name : names) {
      wire::ConnectT& options = questions.options[name];
      options.command = kept::Query{until_ns, owner_}.words();
      options.since = nodes_[name].read_to_ns;
      if (options.since != 0) continue;
      options.since = since_ns_;
      if (tail_) options.tail_lines = std::max<int64_t>(*tail_, 1);  // one line gives the position
    }
    return kept::ask_nodes(
        session_, fetch_, questions, [&](const std::string& name, const std::string& text) {
          Node& node = nodes_[name];
          for (std::string& line : split(text, '\n')) {
            auto us = codec::parse_micro_time(std::string_view(line).substr(0, line.find(' ')));
            if (!us || *us <= node.read_to_ns / 1000 || *us > until_ns / 1000) continue;
            node.read_to_ns = *us * 1000;
            node.lines.push_back(std::move(line));
          }
          return true;
        });
  }

  // Returns the node whose page has run out; none if all nodes are at their ends.
  std::set<std::string> merge() {
    while (true) {
      auto oldest = std::ranges::min_element(nodes_, {}, [](const auto& entry) {
        return entry.second.lines.empty() ? "~" : std::string_view(entry.second.lines.front());
      });
      std::deque<std::string>& lines = oldest->second.lines;
      if (lines.empty()) return {};
      tail_ ? last_.push_back(lines.front()) : print(lines.front());
      if (tail_ && std::ssize(last_) > *tail_) last_.pop_front();
      lines.pop_front();
      if (lines.empty()) return {oldest->first};
    }
  }

  void print(const std::string& line) {
    std::string text = printable(line) + "\n";
    room_ -= std::fwrite(text.data(), 1, std::min(text.size(), room_), stdout);
  }

  Session& session_;
  kept::Fetch fetch_;
  ObjectKey place_;
  std::string owner_;
  int64_t since_ns_;
  std::optional<int64_t> tail_;
  size_t room_;
  std::map<std::string, Node> nodes_;
  std::deque<std::string> last_;  // with a tail
};

}  // namespace

Status print_access_log(Session& session, const std::optional<ObjectKey>& route,
                        const wire::ConnectT& options, int64_t until_ns) {
  AccessLog log(session, route, options);
  auto missing = log.print_until(until_ns);
  std::set<std::string> warned;
  while (options.follow && missing && !log.full()) {
    for (const std::string& line : *missing) {
      if (warned.insert(line).second) fmt::print(stderr, "warning: {}\n", line);
    }
    if (!session.run_for(std::chrono::seconds(1))) return {};
    missing = log.print_until(session.now_ns());
  }
  if (session.interrupted()) return {};
  if (!missing) return missing.error();
  if (missing->empty()) return {};
  return Error(Code::kUnavailable, fmt::to_string(fmt::join(*missing, "\n  ")));
}

}  // namespace kubus::cli
