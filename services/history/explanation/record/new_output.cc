#include "services/history/explanation/record/new_output.h"

#include <fmt/format.h>

#include <map>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/history/explanation/record/clues.h"
#include "services/history/kept/gauges.h"

namespace kubus::explanation {
namespace {

// Leaves out each run of letters and digits that has a digit: times, counters and ids.
std::string form_of(std::string_view line) {
  std::string out;
  while (!line.empty()) {
    auto end = std::ranges::find_if(line, [](unsigned char c) { return std::isalnum(c) == 0; });
    std::string_view word =
        line.substr(0, std::max<size_t>(static_cast<size_t>(end - line.begin()), 1));
    if (word.find_first_of("0123456789") == word.npos) out += word;
    line.remove_prefix(word.size());
  }
  return out;
}

}  // namespace

NewOutput compare_output(std::string earlier, const std::string& later) {
  NewOutput out{std::move(earlier)};
  std::set<std::string> usual;
  for (std::string_view line : split_text(out.earlier, '\n')) usual.insert(form_of(line));
  std::map<std::string, size_t> counts;
  // The last occurrence of each counts, because the log may start within a stack trace.
  std::vector<std::string_view> lines = split_text(later, '\n');
  std::ranges::reverse(lines);
  for (std::string_view line : lines) {
    std::string form = form_of(line);
    if (!line.empty() && !usual.contains(form) && counts[form]++ == 0) out.lines.emplace_back(line);
  }
  std::ranges::reverse(out.lines);
  // The most frequent error counts, and of a stack trace the last line.
  for (const std::string& line : out.lines) {
    size_t count = counts[form_of(line)];
    if (count + count / 4 < out.repeats || failure_lines(line).empty()) continue;
    out.error = line;
    out.repeats = count;
  }
  return out;
}

std::optional<NewOutput> new_output_of(Reader& reader, const Object& pod, const Object& former,
                                       int64_t since) {
  kept::Gauges* gauges = reader.options().gauges;
  if (gauges == nullptr || !reader.options().output) return std::nullopt;
  std::string earlier, later;
  bool has_past = true;
  boost::json::object whole = json_of(pod);
  for (const auto& container : array_in(object_in(whole, "spec"), "containers")) {
    std::string name = string_in(container, "name");
    auto text = gauges->log(pod.key(), name, since * kSecond, reader.now_ns());
    if (!text && text.error().code == Code::kForbidden)
      reader.deny_beside(fmt::format("get pods/log in {}", pod.ns()));
    if (!text) return std::nullopt;
    later += *text;
    if (text->empty()) continue;
    auto before = gauges->log(former.key(), name, 0, since * kSecond);
    if (before) earlier += *before;
    has_past = has_past && before;
  }
  NewOutput out = compare_output(std::move(earlier), later);
  out.has_past = has_past;
  return out;
}

}  // namespace kubus::explanation
