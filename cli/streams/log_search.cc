#include "cli/streams/log_search.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <ctime>
#include <deque>

#include "cli/streams/pod_streams.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/kept/log_search.h"

namespace kubus::cli {
namespace {

// A local time has the form that --since and --until read.
std::string time_of_found_line(int64_t time_ns, bool is_exact) {
  if (is_exact) return codec::format_micro_time(time_ns / 1000);
  const std::time_t seconds = time_ns / std::nano::den;
  std::tm local{};
  ::localtime_r(&seconds, &local);
  return fmt::format("{:%F %T}", local);
}

// Returns false if nobody reads the output any more.
template <class Lines>
bool print_found_lines(const Lines& lines, const SearchOutput& output) {
  for (const kept::LogLine& line : lines) {
    const std::string names =
        output.has_names ? printable(fmt::format(" {}/{}", line.pod, line.container)) : "";
    const std::string text = fmt::format(
        "{}{} {}\n", time_of_found_line(line.time_ns, output.exact_times), names, line.text);
    if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size()) return false;
  }
  return std::fflush(stdout) == 0;
}

}  // namespace

void add_search_options(Options* options) {
  options->flag(
      "former",
      "Merge the logs of present and former Pods by time; the next four options imply it");
  options->text("grep", "TEXT", "Only lines with this text");
  options->text("regex", "EXPRESSION", "Only lines that match it, in the syntax of RE2");
  options->flag("ignore-case", "Let --grep and --regex match in any case");
  options->text("until", "POINT", "Only lines up to this time or age");
}

bool asks_for_search(const OptionValues& options) {
  return std::ranges::any_of(std::array{"former", "grep", "regex", "ignore-case", "until"},
                             [&](const char* option) { return options.given(option); });
}

Result<kept::LogQuery> pattern_query(const OptionValues& options) {
  const bool is_regex = options.given("regex");
  if (is_regex && options.given("grep"))
    return Error(Code::kBadRequest, "--grep can't be combined with --regex");
  return kept::LogQuery{.pattern = options.text(is_regex ? "regex" : "grep"),
                        .is_regex = is_regex,
                        .ignores_case = options.flag("ignore-case")};
}

Status print_search(Session& session, const std::string& ns, kept::LogQuery query,
                    const SearchOutput& output) {
  constexpr int64_t kMaxTail = 100'000;
  if (output.tail > kMaxTail)
    return Error(Code::kBadRequest, "--tail is limited to 100,000 in a search; use --since");
  query.from_start = output.tail < 0;
  query.limit = query.from_start ? kept::kMaxFoundLines
                                 : std::clamp<size_t>(output.tail, 1, kept::kMaxFoundLines);
  auto search = kept::LogSearch::start(session, fetch_for(session), ns, std::move(query));
  if (!search) return search.error();
  std::deque<kept::LogLine> tail;
  Result<kept::FoundLines> page = kept::FoundLines();
  do {
    page = search->next_page();
    if (!page) break;
    if (output.tail >= 0) tail.insert(tail.begin(), page->lines.begin(), page->lines.end());
    if (output.tail < 0 && !print_found_lines(page->lines, output)) return {};
  } while (page->next_ns != 0 && (output.tail < 0 || std::ssize(tail) < output.tail));
  if (session.interrupted()) return {};
  while (!tail.empty() && std::ssize(tail) > output.tail) tail.pop_front();
  print_found_lines(tail, output);
  if (!page) return page.error();
  for (const std::string& gap : page->gaps) fmt::print(stderr, "note: {}\n", gap);
  if (page->silent.empty()) return {};
  return Error(Code::kUnavailable, fmt::format("the lines of these nodes are missing:\n  {}",
                                               fmt::join(page->silent, "\n  ")));
}

}  // namespace kubus::cli
