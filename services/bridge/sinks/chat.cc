#include "services/bridge/sinks/chat.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/scalars.h"
#include "services/bridge/sinks/incident_memory.h"
#include "services/bridge/sinks/links.h"
#include "services/common/net/messages/messages.h"

namespace kubus::bridge {
namespace {

using targets::Type;

constexpr size_t kSummaryGroups = 10, kSummaryNames = 5, kMailLines = 200;
// For the first and the last line of a summary.
constexpr size_t kSummaryBytes = 400;
constexpr size_t kMaxLinkBytes = 1024;

std::string html_escaped(std::string_view text) {
  static const std::map<char, std::string> kEntities{
      {'&', "&amp;"}, {'<', "&lt;"}, {'>', "&gt;"}, {'"', "&quot;"}};
  std::string out;
  for (const char c : text) out += kEntities.contains(c) ? kEntities.at(c) : std::string(1, c);
  return out;
}

// Mattermost understands Slack's syntax in webhooks.
std::string link_for(Type type, const std::string& link, std::string_view words) {
  if (link.empty()) return "";
  if (type == Type::kSlack) return fmt::format(" <{}|{}>", link, words);
  if (type == Type::kEmail) return fmt::format("\n{}\n", link);
  if (type == Type::kNtfy || link.size() > kMaxLinkBytes) return "";
  if (type == Type::kDiscord) return fmt::format(" [{}](<{}>)", words, link);
  return fmt::format(R"( <a href="{}">{}</a>)", html_escaped(link), words);
}

std::string marked_for(Type type, const Sentence& sentence, size_t max_bytes) {
  if (type == Type::kSlack) return sentence.chat();
  auto mark = [type](std::string text) {
    if (type == Type::kTelegram) return fmt::format("<code>{}</code>", html_escaped(text));
    if (type != Type::kDiscord) return text;
    std::ranges::replace(text, '`', '\'');
    return fmt::format("`{}`", text.empty() ? "\"\"" : text);
  };
  return sentence.marked(mark, max_bytes);
}

// Discord takes 2,000 characters, Telegram 4,096, and ntfy 4,096 bytes within a body of 8,192.
size_t max_bytes_for(Type type) {
  if (type == Type::kDiscord) return 2000;
  return type == Type::kTelegram || type == Type::kNtfy ? 3300 : SIZE_MAX;
}

std::string line_for(Type type, const Message& m) {
  std::string out;
  if (m.warning) out = "🔴 ";
  if (m.type == Message::Type::kResolved)
    out = m.ending == subscriptions::Ending::kRecovered ? "✅ " : "⚪ ";
  const std::string link = link_for(type, m.link, "Open");
  const size_t room = max_bytes_for(type) - kSummaryBytes - link.size();
  return out + marked_for(type, m.sentence, room) + link;
}

std::string_view outcome_of(const Message& m) {
  const bool unproven =
      m.type == Message::Type::kResolved && m.ending != subscriptions::Ending::kRecovered;
  return unproven ? subscriptions::name_of(m.ending) : name_of(m.type);
}

// "12 × pod created in shop: a, b, c, d, e, …"
Sentence group_line(const std::vector<const Message*>& group) {
  const Message& first = *group.front();
  Sentence line;
  line.words(fmt::format("• {} × ", group.size()));
  if (first.type == Message::Type::kLost) return line.words("a gap in the history");
  if (is_of_problem(first)) line.words("problem of a ");
  line.prose(to_lower(first.kind)).words(" ").words(outcome_of(first));
  if (!first.ns.empty()) line.words(" in ").value(first.ns);
  std::vector<std::string_view> names;
  for (const Message* m : group) {
    if (std::ranges::count(names, m->name) > 0) continue;
    if (names.size() == kSummaryNames) return line.words(", …");
    line.words(names.empty() ? ": " : ", ").value(m->name, 100);
    names.emplace_back(m->name);
  }
  return line;
}

std::string summary_of(Type type, Messages messages, size_t room) {
  constexpr size_t kLastLineBytes = 32;
  const auto [first, last] = std::ranges::minmax_element(messages, {}, &Message::revision);
  // Warnings sort first.
  using Key = std::tuple<bool, std::string_view, std::string_view, Message::Type, std::string_view>;
  std::map<Key, std::vector<const Message*>> groups;
  for (const Message& m : messages)
    groups[Key(!m.warning, m.ns, m.kind, m.type, outcome_of(m))].push_back(&m);
  std::string out = fmt::format("And {} more, in revisions {} to {}:", messages.size(),
                                first->revision.value(), last->revision.value());
  auto fits = [&](const std::string& more) {
    return out.size() + more.size() + kLastLineBytes < room;
  };
  const std::string link = link_for(type, link_between(*first, *last), "Compare");
  if (fits(link)) out += link;
  size_t shown = 0, left = messages.size();
  for (const auto& [key, group] : groups) {
    const std::string line = marked_for(type, group_line(group), SIZE_MAX);
    if (shown++ == kSummaryGroups || !fits(line))
      return fmt::format("{}\n• {} × others", out, left);
    out.append("\n").append(line);
    left -= group.size();
  }
  return out;
}

// Warnings must not push an outage into the summary. The messages of one subject keep their order.
std::vector<Message> critical_first(Messages messages) {
  std::set<std::string> critical;
  for (const Message& m : messages) {
    if (m.critical) critical.insert(subject_of(m));
  }
  std::vector out(messages.begin(), messages.end());
  std::ranges::stable_partition(out,
                                [&](const Message& m) { return critical.contains(subject_of(m)); });
  return out;
}

const Message& gravest_of(Messages messages) {
  return *std::ranges::max_element(
      messages, {}, [](const Message& m) { return std::pair(m.critical, m.warning); });
}

// "[default] Problem: deployment/web in shop (Crashing), and 2 more"
std::string title_of(Messages messages) {
  constexpr size_t kMaxTitleBytes = 120;
  const Message& m = gravest_of(messages);
  std::string text = m.sentence.plain();
  if (const size_t end = text.find(')'); end != text.npos && is_of_problem(m)) text.resize(end + 1);
  std::string out = fmt::format("[{}] {}", m.cluster, clipped_to_bytes(text, kMaxTitleBytes));
  if (messages.size() > 1) out += fmt::format(", and {} more", messages.size() - 1);
  return out;
}

// Is the same for all messages about the Problems of one subject.
std::string thread_of(const Message& m, std::string_view source) {
  return digest_of(source, is_of_problem(m) ? subject_of(m) : m.id);
}

// `object` has the values that only these templates use.
const char* template_for(Type type) {
  switch (type) {
    case Type::kNtfy:
      return R"({"topic": "{{object.to}}", "title": "{{object.title}}", "message": "{{chat}}",
                 "priority": "{{{object.priority}}}", "click": "{{link}}"})";
    case Type::kTelegram:
      return R"({"chat_id": "{{object.to}}", "text": "{{chat}}", "parse_mode": "HTML",
                 "link_preview_options": {"is_disabled": true}})";
    case Type::kDiscord:
      return R"({"content": "{{chat}}", "allowed_mentions": {"parse": []}})";
    case Type::kPagerDuty:
      return R"({"routing_key": "{{object.to}}", "event_action": "{{object.action}}",
                 "dedup_key": "{{object.thread}}", "links": "{{{object.links}}}",
                 "payload": {"summary": "{{object.summary}}", "source": "{{cluster}}",
                             "severity": "{{severity}}", "timestamp": "{{time}}",
                             "component": "{{name}}", "group": "{{namespace}}", "class": "{{reason}}",
                             "custom_details": {"text": "{{text}}"}}})";
    default:
      return R"({"text": "{{chat}}", "parse": "none", "link_names": false, "unfurl_links": false,
                 "unfurl_media": false})";
  }
}

// Encodes all but plain ASCII as in RFC 2047, and also what only looks encoded.
std::string header_text(std::string_view text) {
  constexpr size_t kWordBytes = 39;
  auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '?'; };
  if (std::ranges::all_of(text, is_plain)) return std::string(text);
  std::vector<std::string> words;
  while (!text.empty()) {
    const size_t size = std::max<size_t>(utf8_prefix(text, kWordBytes).size(), 1);
    words.push_back(fmt::format("=?utf-8?B?{}?=", codec::base64(as_bytes(text.substr(0, size)))));
    text.remove_prefix(size);
  }
  return fmt::format("{}", fmt::join(words, "\r\n "));
}

std::string quoted_printable(std::string_view text) {
  constexpr size_t kColumns = 72;
  std::string out;
  size_t line_start = 0;
  for (const char c : text) {
    if (c == '\n' || out.size() - line_start >= kColumns) {
      out += c == '\n' ? "\r\n" : "=\r\n";
      line_start = out.size();
    }
    if (c >= ' ' && c <= '~' && c != '=') {
      out += c;
    } else if (c != '\n') {
      out += fmt::format("={:02X}", static_cast<uint8_t>(c));
    }
  }
  return out;
}

}  // namespace

std::string chat_text(Type type, Messages in_order) {
  const std::vector<Message> messages = critical_first(in_order);
  const size_t max_bytes = max_bytes_for(type);
  const size_t max_lines = type == Type::kEmail ? kMailLines : kChatLines;
  std::string text = line_for(type, messages.front());
  for (size_t i = 1; i < messages.size(); ++i) {
    const std::string line = line_for(type, messages[i]);
    text += '\n';
    if (i == max_lines || text.size() + line.size() > max_bytes - kSummaryBytes)
      return text + summary_of(type, Messages(messages).subspan(i), max_bytes - text.size());
    text += line;
  }
  return text;
}

std::string service_body(Type type, const targets::Address& address, Messages messages,
                         std::string_view source) {
  constexpr size_t kMaxPagerSummaryBytes = 1000;
  constexpr int kDefaultPriority = 3;  // of ntfy, whose highest is 5
  const Message& m = gravest_of(messages);
  boost::json::array links;
  if (!m.link.empty()) links.push_back({{"href", m.link}, {"text", "Open"}});
  boost::json::object values = json_of(m);
  values["chat"] = chat_text(type, messages);
  values["object"] = {{"to", address.to.empty() ? "" : address.to.front()},
                      {"title", title_of(messages)},
                      {"priority", kDefaultPriority + int{m.warning} + int{m.critical}},
                      {"action", m.type == Message::Type::kResolved ? "resolve" : "trigger"},
                      {"thread", thread_of(m, source)},
                      {"summary", clipped_to_bytes(m.sentence.plain(), kMaxPagerSummaryBytes)},
                      {"links", std::move(links)}};
  const auto body = targets::JsonTemplate::parse(template_for(type));
  KUBUS_CHECK(body);
  return body->render(values);
}

std::string mail_text(const targets::Address& address, Messages messages, std::string_view unique,
                      int64_t now_ns) {
  const Message& m = gravest_of(messages);
  const std::string domain = address.from.substr(address.from.find('@') + 1);
  const http::Headers headers{
      {"Date", fmt::format("{:%a, %d %b %Y %H:%M:%S} +0000", fmt::gmtime(now_ns / std::nano::den))},
      {"From", fmt::format("Kubus <{}>", address.from)},
      {"To", fmt::format("{}", fmt::join(address.to, ",\r\n "))},
      {"Subject", header_text(title_of(messages))},
      {"Message-ID", fmt::format("<{}@{}>", unique, domain)},
      {"References", fmt::format("<{}@{}>", thread_of(m, m.cluster), domain)},
      {"Auto-Submitted", "auto-generated"},
      {"MIME-Version", "1.0"},
      {"Content-Type", "text/plain; charset=utf-8"},
      {"Content-Transfer-Encoding", "quoted-printable"}};
  std::string out;
  for (const auto& [name, value] : headers) out += fmt::format("{}: {}\r\n", name, value);
  return fmt::format("{}\r\n{}\r\n", out, quoted_printable(chat_text(Type::kEmail, messages)));
}

}  // namespace kubus::bridge
