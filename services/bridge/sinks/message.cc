#include "services/bridge/sinks/message.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/words.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/inquiry/people.h"
#include "services/common/subscriptions/filter.h"

namespace kubus::bridge {
namespace {

namespace json = boost::json;
using inquiry::FieldChange;

constexpr size_t kMaxChanges = 100, kMaxChangeBytes = 2048;
constexpr size_t kSentenceChanges = 3, kSentenceValueBytes = 120;
constexpr int64_t kSecondNs = 1'000'000'000, kMicrosecondNs = 1'000;
constexpr std::string_view kZeroWidthSpace = "\u200b";
// It repeats the entire object.
constexpr std::string_view kLastAppliedPath =
    "metadata.annotations[kubectl.kubernetes.io/last-applied-configuration]";

// Cuts between characters.
std::string clipped(std::string_view text, size_t max_bytes) {
  if (text.size() <= max_bytes) return std::string(text);
  while (max_bytes > 0 && (static_cast<uint8_t>(text[max_bytes]) & 0xC0) == 0x80) --max_bytes;
  return fmt::format("{}…", text.substr(0, max_bytes));
}

// Neither chat formats inside backticks, and Mattermost neither mentions nor links there. Slack
// still interprets <…> and finds URLs; notifications show the text without the backticks.
std::string code_span(std::string_view text) {
  std::string out = "`";
  for (size_t i = 0; i < text.size(); ++i) {
    char c = text[i];
    bool in_url = text.substr(i).starts_with("://") ||
                  (c == '.' && i >= 3 && to_lower(text.substr(i - 3, 3)) == "www");
    if (c == '&')
      out += "&amp;";
    else if (c == '<')
      out += "&lt;";
    else if (c == '>')
      out += "&gt;";
    else
      out += c == '`' ? '\'' : c;
    if (c == '@' || in_url) out += kZeroWidthSpace;
  }
  return out + (text.empty() ? "\"\"`" : "`");
}

std::string typed_name_of(const Message& m) {
  return fmt::format("{}/{}", to_lower(m.kind), m.name);
}

void add_object(Message* m) {
  m->sentence.value(typed_name_of(*m));
  if (!m->ns.empty()) m->sentence.words(" in ").value(m->ns);
}

std::string why_command(const Message& m) {
  return fmt::format("kubus why {}{}{}", for_shell(typed_name_of(m)), m.ns.empty() ? "" : " -n ",
                     m.ns);
}

std::string duration_words(int64_t ns) {
  int64_t seconds = std::max<int64_t>(ns / kSecondNs, 0);
  if (seconds < 120) return fmt::format("{} s", seconds);
  return seconds < 7200 ? fmt::format("{} min", seconds / 60) : fmt::format("{} h", seconds / 3600);
}

void describe_problem(const kit::EventView& event, const Object& problem, Message* m) {
  json::value spec = codec::part_to_value(problem.kind(), problem.bytes(), "spec");
  m->kind = string_in(object_in(spec, "subject"), "kind");
  m->name = string_in(object_in(spec, "subject"), "name");
  m->reason = string_in(spec, "reason");
  m->impact = string_in(spec, "impact");
  auto start = codec::parse_time(text_in(spec, "start"));
  bool plausible = start && *start > 0 && *start <= m->time_ns / kSecondNs;
  m->start_ns = plausible ? *start * kSecondNs : m->time_ns;
  m->command = why_command(*m);
  if (m->type == Message::Type::kDeleted) {
    m->type = Message::Type::kResolved;
    m->command += fmt::format(" --at {}", event->previous_object());
    m->sentence.words("Resolved: ");
    add_object(m);
    m->sentence.words(" (").prose(m->reason).words(", for ");
    m->sentence.words(duration_words(m->time_ns - m->start_ns)).words(")");
  } else {
    m->type = Message::Type::kOpened;
    m->warning = true;
    m->sentence.words("Problem: ");
    add_object(m);
    m->sentence.words(" (").prose(m->reason).words(")");
    if (!m->impact.empty()) m->sentence.words(": ").prose(m->impact);
  }
  m->sentence.words(". Details: ").value(m->command);
}

void describe_event_object(const Object& object, Message* m) {
  json::value whole = codec::to_value(object.kind(), object.bytes());
  bool core = object.kind().group.empty();
  const json::object& about = object_in(whole, core ? "involvedObject" : "regarding");
  m->kind = string_in(about, "kind");
  m->name = string_in(about, "name");
  m->reason = string_in(whole, "reason");
  m->warning = text_in(whole, "type") == "Warning";
  m->sentence.words(m->warning ? "Warning for " : "Event for ");
  add_object(m);
  m->sentence.words(": ").prose(m->reason).words(", ");
  m->sentence.prose(text_in(whole, core ? "message" : "note"));
}

std::vector<FieldChange> changes_of(const kit::EventView& event, const Object& before,
                                    const std::vector<std::string>& preferred) {
  std::vector<FieldChange> changes;
  auto object = event.object();
  if (object && before) {
    changes = inquiry::compare(inquiry::fields_of(before), inquiry::fields_of(*object));
  } else {
    inquiry::Fields now = object ? inquiry::fields_of(*object) : inquiry::Fields();
    for (const std::string& path : strings_of(event->changed())) {
      changes.push_back({path, std::nullopt, std::nullopt});
      if (auto at = now.find(path); at != now.end()) changes.back().after = at->second;
    }
  }
  std::erase_if(changes, [](const FieldChange& c) { return c.path == kLastAppliedPath; });
  auto rank = [&](const FieldChange& c) {
    auto holds = [&](const std::string& path) { return inquiry::within(c.path, path); };
    int part = holds("status") ? 3 : holds("metadata") ? 2 : 1;
    // Removals mostly follow from another change, as a strategy's parameters from its type.
    return std::pair(std::ranges::any_of(preferred, holds) ? 0 : part, !c.after);
  };
  std::ranges::stable_sort(changes, {}, rank);
  return changes;
}

void add_value(const std::optional<json::value>& value, Sentence* sentence) {
  if (!value)
    sentence->words("(none)");
  else if (value->is_string() && !value->get_string().empty())
    sentence->value(value->get_string(), kSentenceValueBytes);
  else
    sentence->value(json::serialize(*value), kSentenceValueBytes);
}

void describe_change(bool has_old_values, Message* m) {
  m->sentence.value(m->who).words(" ").words(name_of(m->type)).words(" ");
  add_object(m);
  for (size_t i = 0; i < std::min(m->changes.size(), kSentenceChanges); ++i) {
    const FieldChange& change = m->changes[i];
    m->sentence.words(i == 0 ? ": " : ", ").value(change.path, 2 * kSentenceValueBytes);
    if (has_old_values) add_value(change.before, &m->sentence.words(" "));
    if (has_old_values || change.after) add_value(change.after, &m->sentence.words(" → "));
  }
  if (m->changes.size() > kSentenceChanges)
    m->sentence.words(fmt::format(", and {} more", m->changes.size() - kSentenceChanges));
}

void limit_changes(std::vector<FieldChange>* changes) {
  if (changes->size() > kMaxChanges) {
    changes->resize(kMaxChanges);
    changes->push_back({"…", std::nullopt, std::nullopt});
  }
  for (FieldChange& change : *changes) {
    change.path = clipped(change.path, kMaxChangeBytes);
    for (auto* value : {&change.before, &change.after}) {
      if (*value && (*value)->is_string())
        *value = json::string(clipped((*value)->get_string(), kMaxChangeBytes));
    }
  }
}

}  // namespace

Sentence& Sentence::words(std::string_view text) {
  spans_.push_back({std::string(text), false});
  return *this;
}

Sentence& Sentence::value(std::string_view text, size_t max_bytes) {
  spans_.push_back({clipped(printable(clipped(text, max_bytes)), max_bytes), true});
  return *this;
}

Sentence& Sentence::prose(std::string_view text) {
  value(text);
  // A dot before anything but a space can be part of a domain.
  bool harmless = text.empty() || consists_of_alnum_and(" ,;.'", text);
  for (size_t i = 1; i < text.size(); ++i) harmless &= text[i - 1] != '.' || text[i] == ' ';
  spans_.back().from_user = !harmless;
  return *this;
}

std::string Sentence::plain() const {
  std::string out;
  for (const Span& span : spans_) out += span.text;
  return out;
}

std::string Sentence::chat() const {
  std::string out;
  for (const Span& span : spans_) out += span.from_user ? code_span(span.text) : span.text;
  return out;
}

Message message_of(const kit::EventView& event, const Object& before, const std::string& cluster,
                   const std::vector<std::string>& preferred) {
  Message m;
  m.type = event->type() == wire::EventType::Added     ? Message::Type::kCreated
           : event->type() == wire::EventType::Deleted ? Message::Type::kDeleted
                                                       : Message::Type::kChanged;
  m.revision = event.revision();
  m.id = std::to_string(m.revision.value());
  m.time_ns = event->time();
  m.cluster = cluster;
  m.kind = event.kind() != nullptr ? event.kind()->kind : string_of(event->resource());
  m.ns = string_of(event->namespace_());
  m.name = string_of(event->name());
  m.who = inquiry::author_name(event);
  m.event = event;
  if (m.type == Message::Type::kChanged) m.changes = changes_of(event, before, preferred);
  auto object = event.object();
  if (object && subscriptions::is_problem(event.kind()))
    describe_problem(event, *object, &m);
  else if (object && m.kind == "Event" && m.type != Message::Type::kDeleted)
    describe_event_object(*object, &m);
  else
    describe_change(object && before, &m);
  limit_changes(&m.changes);
  return m;
}

Message loss_message(std::string_view cloudevent, const std::string& cluster) {
  json::value whole = json::parse(cloudevent);
  const json::object& data = object_in(whole, "data");
  Message m;
  m.type = Message::Type::kLost;
  m.id = string_in(whole, "id");
  m.revision = Revision(static_cast<uint64_t>(number_in(data, "until")));
  m.time_ns = codec::parse_micro_time(text_in(whole, "time")).value_or(0) * kMicrosecondNs;
  m.warning = true;
  m.cluster = cluster;
  m.reason = string_in(data, "reason");
  if (m.reason == "restored") {
    m.command = "kubus get problems -A";
    m.sentence.words("The cluster ").value(cluster).words(" was restored from a backup. ");
    m.sentence.words("Later changes are undone, and Problems that opened since get no further ");
    m.sentence.words("message. Open now: ").value(m.command);
    return m;
  }
  m.sentence
      .words(fmt::format("Changes after revision {} and up to {} can't be reported: ",
                         number_in(data, "after"), number_in(data, "until")))
      .prose(m.reason);
  return m;
}

Message test_message(const std::string& cluster, const std::string& ns, const std::string& name,
                     int64_t now_ns) {
  Message m;
  m.id = fmt::format("test-{}", now_ns);
  m.time_ns = now_ns;
  m.cluster = cluster;
  m.kind = "Subscription";
  m.ns = ns;
  m.name = name;
  m.sentence.words("Test: ");
  add_object(&m);
  m.sentence.words(" of the cluster ").value(cluster).words(" sends its messages here");
  return m;
}

const char* name_of(Message::Type type) {
  constexpr std::array kNames{"created",  "changed", "deleted", "opened",
                              "resolved", "lost",    "test"};
  return kNames.at(static_cast<size_t>(type));
}

json::object json_of(const Message& m) {
  json::object out{{"id", m.id},
                   {"text", m.sentence.plain()},
                   {"type", name_of(m.type)},
                   {"severity", m.warning ? "warning" : "info"},
                   {"time", codec::format_micro_time(m.time_ns / kMicrosecondNs)},
                   {"revision", m.revision.value()}};
  using Member = std::pair<const char*, const std::string*>;
  for (auto [name, text] : std::initializer_list<Member>{{"cluster", &m.cluster},
                                                         {"kind", &m.kind},
                                                         {"namespace", &m.ns},
                                                         {"name", &m.name},
                                                         {"who", &m.who},
                                                         {"reason", &m.reason},
                                                         {"impact", &m.impact},
                                                         {"command", &m.command}}) {
    if (!text->empty()) out[name] = clipped(*text, kMaxChangeBytes);
  }
  if (!m.changes.empty()) out["changes"] = inquiry::json_of(m.changes);
  return out;
}

}  // namespace kubus::bridge
