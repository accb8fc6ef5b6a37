#include "tests/sim/alerts/rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <regex>
#include <string_view>
#include <utility>

namespace kubus::sim::alerts {
namespace {

constexpr int kOutage = 60, kReport = 120, kSteady = 300, kHour = 3600, kDay = 86'400;
constexpr int kMaxPosts = 4;
// Probes, the detector of requests and the delivery need this long to follow the truth.
constexpr int kLag = 45;

enum class Mark : uint8_t { kAlarm, kFlapping, kEnd };

struct Line {
  int time = 0;
  Application application = kApplications;  // none for the sender's own Problems
  std::string subject, text;
  Mark mark = Mark::kEnd;

  bool has(std::string_view words) const { return text.find(words) != std::string::npos; }
};

Line line_of(int time, std::string text) {
  static const std::regex kSubject(R"(: (\w+/[\w-]+)(?: in (\w+))?)");
  std::erase(text, '`');
  Line out{.time = time, .text = text};
  if (std::smatch match; std::regex_search(text, match, kSubject)) {
    out.subject = match[1];
    out.application = static_cast<Application>(std::ranges::find(kNamespaces, match[2].str()) -
                                               kNamespaces.begin());
  }
  if (text.starts_with("🔴")) out.mark = out.has("Flapping: ") ? Mark::kFlapping : Mark::kAlarm;
  return out;
}

std::string name_of(int subject) {
  return fmt::format("{}/{}", kNames.at(subject).kind, kNames.at(subject).name);
}

class Rules {
 public:
  explicit Rules(const Record& record)
      : record_(record), end_(static_cast<int>(record.seconds.size())) {
    const Post* last = nullptr;
    for (const Post& post : record.posts) {
      if (!last || !repeats(post, *last)) {
        for (const std::string& text : post.lines) lines_.push_back(line_of(post.time, text));
      }
      last = &post;
    }
  }

  std::vector<Violation> check() && {
    for (int subject = 0; subject < kSubjects; ++subject) check_outages(subject);
    check_crashes();
    for (int subject = 0; subject < kSubjects; ++subject) check_steady(subject);
    for (const Line& line : lines_) check_cause(line);
    for (int i = 0; i < kApplications; ++i) check_count(static_cast<Application>(i));
    return std::move(out_);
  }

 private:
  // Delivery is at least once: a sender may die before it has saved its success.
  bool repeats(const Post& post, const Post& last) const {
    return post.lines == last.lines && std::ranges::any_of(record_.sender_deaths, [&](int death) {
             return death >= last.time && death <= last.time + 1;
           });
  }
  const Second& at(int time) const { return record_.seconds.at(std::clamp(time, 0, end_ - 1)); }
  bool ever(int from, int to, const std::function<bool(const Second&)>& holds) const {
    for (int time = std::max(from, 0); time <= std::min(to, end_ - 1); ++time) {
      if (holds(at(time))) return true;
    }
    return false;
  }
  bool was_harmed(Application application, int from, int to) const {
    return ever(from, to, [&](const Second& s) { return s.harmed.at(application); });
  }
  // Returns the end of the first stretch of that length, from `from` on, in which alerts work.
  int after_working(int from, int length) const {
    int time = from;
    for (int works = 0; works < length && time < end_; ++time)
      works = at(time).can_alert ? works + 1 : 0;
    return time;
  }
  std::map<std::string, const Line*> last_lines(Application application, int time) const {
    std::map<std::string, const Line*> out;
    for (const Line& line : lines_) {
      if (line.application == application && line.time <= time) out[line.subject] = &line;
    }
    return out;
  }
  void violate(int rule, int time, std::string text) {
    out_.push_back({rule, time, std::move(text)});
  }

  // ---- 1: faults are reported ----

  // The message about a machine covers what ran on it. An alarm that stands needs no repetition.
  bool is_reported(Application application, int from, int to) const {
    auto stands = [](const auto& entry) { return entry.second->mark == Mark::kAlarm; };
    auto reports = [&](const Line& line) {
      const bool is_of_machine = line.application == kMachines && was_harmed(kMachines, from, to);
      // Without controllers, an outage leaves no Problem. People learn that alerts were impossible.
      const bool is_of_alerts = line.application == kApplications && !at(from + kOutage).can_alert;
      return line.time >= from && line.time <= to &&
             (line.application == application || is_of_machine || is_of_alerts);
    };
    return std::ranges::any_of(last_lines(application, from), stands) ||
           std::ranges::any_of(lines_, reports);
  }

  void require_report(int subject, int from, const char* what) {
    const Application application = kNames.at(subject).application;
    const int deadline = after_working(from, kReport);
    if (!is_reported(application, from, deadline))
      return violate(1, from, fmt::format("{} of {} isn't reported", what, name_of(subject)));
    for (int time = from + kReport; time < deadline; ++time) {
      const bool is_silent = !ever(from, time, [](const Second& s) { return s.can_alert; }) &&
                             !is_reported(application, from, time);
      if (is_silent && at(time).has_heartbeat)
        return violate(1, time, "the heartbeat goes on, although an alert can't be sent");
    }
  }

  void check_outages(int subject) {
    auto is_out = [&](int time) {
      return time < end_ && at(time).conditions.at(subject) == Condition::kDown &&
             at(time).harmed.at(kNames.at(subject).application);
    };
    for (int time = 0; time < end_; ++time) {
      const int from = time;
      while (is_out(time)) ++time;
      // The owner of a machine that was shut down knows when it returns.
      const bool is_own_absence = at(from - 1).conditions[kNode1] == Condition::kDown &&
                                  !at(from - 1).harmed[kMachines] && !at(from).can_alert;
      if (time - from > (subject == kNightly ? 0 : kOutage) && !is_own_absence)
        require_report(subject, from, "an outage");
    }
  }

  void check_crashes() {
    std::map<Subject, std::vector<int64_t>> earlier;
    for (const Crash& crash : record_.crashes) {
      std::vector<int64_t>& times = earlier[crash.subject];
      if (!times.empty() && at(crash.time).wall - times.back() >= kDay) times.clear();
      times.push_back(at(crash.time).wall);
      // Crashes at the start aren't in the record, so the one before may have been the second.
      auto sums_up = [&](const Line& line) {
        return line.subject == name_of(crash.subject) && line.has("Recurring: ") &&
               line.time <= crash.time && at(line.time).wall >= times.front();
      };
      if (times.size() == 2 && std::ranges::none_of(lines_, sums_up))
        require_report(crash.subject, crash.time, "a second crash");
    }
  }

  // ---- 2: the last message is true ----

  void check_last_line(int subject, int time) {
    const Condition condition = at(time).conditions.at(subject);
    const Application application = kNames.at(subject).application;
    const auto last = last_lines(application, time);
    const Line* own = last.contains(name_of(subject)) ? last.at(name_of(subject)) : nullptr;
    const std::string said = own ? own->text : "nothing";
    if (condition == Condition::kWell) {
      const bool is_all_well = !was_harmed(application, time - kSteady, time);
      for (const auto& [name, line] : last) {
        if (line->mark != Mark::kEnd && (line == own || is_all_well))
          violate(2, time, "all is well, and the last message is: " + line->text);
      }
    } else if (at(time - kSteady + 1).harmed.at(application)) {
      const bool names_outage = subject > kBlog || (own && own->has("None serves"));
      if (!own || own->mark != Mark::kAlarm || names_outage != (condition == Condition::kDown))
        violate(2, time,
                fmt::format("{} fails, and the last message is: {}", name_of(subject), said));
    }
  }

  // Things are steady while no part of the application changes its condition.
  void check_steady(int subject) {
    auto changes = [&](int time) {
      for (int other = 0; other < kSubjects; ++other) {
        const bool matters = kNames.at(other).application == kNames.at(subject).application ||
                             kNames.at(other).application == kMachines;
        if (matters && at(time).conditions.at(other) != at(time - 1).conditions.at(other))
          return true;
      }
      return at(time).harmed != at(time - 1).harmed || !at(time).can_alert;
    };
    for (int time = 1, steady = 0; time < end_; ++time) {
      steady = changes(time) ? 0 : steady + 1;
      if (steady > 0 && steady % kSteady == 0) check_last_line(subject, time);
    }
  }

  // ---- 3 and the end of 4: each message has a cause ----

  void check_cause(const Line& line) {
    if (line.application == kApplications) {
      if (line.subject == "subscription/chat" && line.mark != Mark::kEnd)
        violate(2, line.time, "the chat has accepted: " + line.text);
      if (!ever(line.time - kSteady - kLag, line.time,
                [](const Second& s) { return !s.can_alert; }))
        violate(3, line.time, "alerts have worked, but: " + line.text);
      return;
    }
    if (!was_harmed(line.application, 0, line.time))
      return violate(3, line.time, "nothing has failed, but: " + line.text);
    if (line.mark != Mark::kEnd && !was_harmed(line.application, line.time - kLag, line.time))
      return violate(3, line.time, "nothing fails, but: " + line.text);
    for (int subject = 0; subject < kSubjects && line.mark == Mark::kEnd; ++subject) {
      auto works = [&](const Second& s) { return s.conditions.at(subject) != Condition::kDown; };
      if (name_of(subject) == line.subject && !ever(line.time - kLag, line.time, works))
        violate(2, line.time, "it is down, but: " + line.text);
    }
    const auto before = last_lines(line.application, line.time - 1);
    const auto last = before.find(line.subject);
    if (last != before.end() && last->second->mark == Mark::kEnd &&
        !was_harmed(line.application, last->second->time - kLag, line.time))
      violate(4, line.time, "the incident has ended, but: " + line.text);
  }

  // ---- 4: few messages ----

  // The message about the end may cross the next fault, which shows only after a while.
  bool has_ended(Application application, int fault) const {
    auto is_end = [](const auto& entry) { return entry.second->mark == Mark::kEnd; };
    for (int time = fault - 1; time <= fault + kLag; ++time) {
      if (std::ranges::all_of(last_lines(application, time), is_end)) return true;
    }
    return false;
  }

  // Whether there is a message at that time. Rule 2 forces one for a part that has long been well
  // while another still fails, so that one doesn't count.
  bool counts(Application application, int time) const {
    auto is_now = [&](const Line& l) { return l.time == time && l.application == application; };
    auto is_forced = [&](const Line& line) {
      for (int subject = 0; subject < kSubjects; ++subject) {
        auto fails = [&](const Second& s) { return s.conditions.at(subject) != Condition::kWell; };
        if (name_of(subject) == line.subject)
          return line.mark == Mark::kEnd && !ever(time - kSteady + 2 * kLag, time, fails);
      }
      return false;
    };
    auto stands = [](const auto& entry) { return entry.second->mark != Mark::kEnd; };
    return std::ranges::any_of(lines_, [&](const Line& line) {
      return is_now(line) &&
             !(is_forced(line) && std::ranges::any_of(last_lines(application, time), stands));
    });
  }

  // After the message about its end, an incident can't have further ones. So a fault then begins a
  // new one, if it is the first to do so in that hour, or lasts so long that rule 1 nearly applies.
  void check_count(Application application) {
    int began = -1, posts = 0, relapses = 0;
    for (int time = 1; time < end_; ++time) {
      const bool is_old = began < 0 || at(time).wall - at(began).wall >= kHour;
      if (at(time).harmed.at(application) && !at(time - 1).harmed.at(application)) {
        auto is_well = [&](const Second& s) { return !s.harmed.at(application); };
        const bool is_new = posts > 0 && has_ended(application, time) &&
                            (relapses++ == 0 || !ever(time, time + kOutage / 3, is_well));
        if (is_old) relapses = 0;
        if (is_old || is_new) std::tie(began, posts) = std::pair(time, 0);
      } else if (is_old) {
        continue;
      }
      if (counts(application, time) && ++posts == kMaxPosts + 1)
        violate(4, time, fmt::format("a fifth message for the incident that began at {}", began));
    }
  }

  const Record& record_;
  int end_;
  std::vector<Line> lines_;
  std::vector<Violation> out_;
};

}  // namespace

std::vector<Violation> violations_in(const Record& record) {
  return Rules(record).check();
}

}  // namespace kubus::sim::alerts
