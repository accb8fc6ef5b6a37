#include "services/common/kinds/targets/spec.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/words.h"
#include "schemas/lib/validation/validation.h"

namespace kubus::targets {
namespace {

namespace json = boost::json;
using validation::FieldErrors;

// In the order of Type.
constexpr std::array<std::string_view, 12> kTypeNames{
    "Webhook", "Slack", "Alertmanager", "OTLP",    "JSON",      "NATS",
    "Email",   "Ntfy",  "Telegram",     "Discord", "PagerDuty", "Heartbeat"};
constexpr std::array<std::string_view, 12> kOwnHeaders{"host",
                                                       "content-length",
                                                       "content-type",
                                                       "transfer-encoding",
                                                       "connection",
                                                       "expect",
                                                       "upgrade",
                                                       "te",
                                                       "content-encoding",
                                                       "webhook-id",
                                                       "webhook-timestamp",
                                                       "webhook-signature"};
constexpr std::array<std::string_view, 4> kOwnLabels{"namespace", "kind", "name", "revision"};
constexpr size_t kMaxEntries = 32, kMaxEntryBytes = 1024;

// Returns the map at `field`, after a check of its size.
const json::object& entries_in(const json::value& target, const char* field, FieldErrors* errors) {
  const json::object& entries = object_in(target, field);
  if (entries.size() > kMaxEntries) errors->too_many(field, entries.size(), kMaxEntries);
  for (const auto& entry : entries) {
    if (entry.key().size() + text_in(entries, entry.key()).size() > kMaxEntryBytes)
      errors->too_long(field, kMaxEntryBytes);
  }
  return entries;
}

void take_headers(const json::value& target, Target* out, FieldErrors* errors) {
  const json::object& headers = entries_in(target, "headers", errors);
  for (const auto& header : headers) {
    std::string name(header.key());
    std::string value = string_in(headers, name);
    if (!consists_of_alnum_and("-_", name))
      errors->invalid("headers", json::string(name), "must consist of letters, digits, - and _");
    else if (std::ranges::count(kOwnHeaders, to_lower(name)) > 0)
      errors->forbidden(fmt::format("headers[{}]", name), "Kubus sets this header");
    else if (!std::ranges::all_of(value, [](char c) { return c >= ' ' && c <= '~'; }))
      errors->invalid(fmt::format("headers[{}]", name), json::string(value),
                      "must be one line of ASCII");
    out->headers.emplace_back(std::move(name), std::move(value));
  }
}

void take_labels(const json::value& target, Target* out, FieldErrors* errors) {
  out->labels = entries_in(target, "labels", errors);
  for (const auto& label : out->labels) {
    std::string_view name = label.key();
    if (!consists_of_alnum_and("_", name) || (name[0] >= '0' && name[0] <= '9'))
      errors->invalid("labels", json::string(name),
                      "must consist of letters, digits and _, and not start with a digit");
    else if (std::ranges::count(kOwnLabels, name) > 0)
      errors->forbidden(fmt::format("labels[{}]", name), "this label identifies the alert");
  }
}

void take_subject(const json::value& target, Target* out, FieldErrors* errors) {
  out->subject = string_in(target, "subject");
  auto is_word = [](const std::string& word) { return consists_of_alnum_and("-_", word); };
  if (out->subject.ends_with('.') || !std::ranges::all_of(split(out->subject, '.'), is_word))
    errors->invalid("subject", json::string(out->subject),
                    "must be words of letters, digits, - and _, with dots between them");
}

void take_url(const json::value& target, Target* out, FieldErrors* errors) {
  std::string text = string_in(target, "url");
  if (out->type == Type::kPagerDuty && out->secret_name.empty())
    return errors->required("secretName", "a Secret with the routing key as its key token");
  if (text.empty()) {
    if (out->secret_name.empty())
      errors->required("url", "or secretName, the name of a Secret with the key url");
    return;
  }
  auto address = parse_address(out->type, text);
  if (address)
    out->address = *address;
  else
    errors->add({"FieldValueInvalid",
                 fmt::format("Invalid value: \"{}\" {}", text, address.error().message), "url"});
}

void take_template(const json::value& target, Target* out, FieldErrors* errors) {
  std::string_view text = text_in(target, "template");
  if (text.empty()) return errors->required("template", "for the type JSON");
  auto body = JsonTemplate::parse(text);
  if (body)
    out->body = *std::move(body);
  else
    errors->add({"FieldValueInvalid", "Invalid value: " + body.error().message, "template"});
}

void refuse_unused(const json::value& target, Type type, FieldErrors* errors) {
  bool http = type != Type::kNats;
  for (auto [field, used] :
       {std::pair("url", http), std::pair("secretName", http),
        std::pair("headers", http && type != Type::kEmail),
        std::pair("intervalSeconds", type == Type::kHeartbeat),
        std::pair("template", type == Type::kJson), std::pair("subject", !http),
        std::pair("labels", type == Type::kAlertmanager),
        std::pair("batch", type == Type::kWebhook)}) {
    bool given = !text_in(target, field).empty() || !object_in(target, field).empty() ||
                 number_in(target, field) != 0;
    if (given && !used)
      errors->forbidden(field, fmt::format("the type {} doesn't use it", text_in(target, "type")));
  }
}

Error refusal_of(const FieldErrors& errors) {
  std::string message;
  for (const Cause& cause : errors.causes())
    message += fmt::format("{}spec.target.{}: {}", message.empty() ? "" : "; ", cause.field,
                           cause.message);
  return {Code::kInvalid, message, errors.causes()};
}

}  // namespace

std::optional<Type> type_named(std::string_view name) {
  const auto* found = std::ranges::find(kTypeNames, name);
  if (found == kTypeNames.end()) return std::nullopt;
  return static_cast<Type>(found - kTypeNames.begin());
}

Result<Target> parse(const json::value& target) {
  FieldErrors errors;
  auto type = type_named(text_in(target, "type"));
  if (!type) {
    errors.not_supported("type", json::string(text_in(target, "type")),
                         std::vector<std::string>(kTypeNames.begin(), kTypeNames.end()));
    return refusal_of(errors);
  }
  Target out;
  out.type = *type;
  if (int64_t seconds = number_in(target, "intervalSeconds"); seconds > 0)
    out.interval = std::chrono::seconds(seconds);
  out.secret_name = string_in(target, "secretName");
  out.batch = static_cast<size_t>(std::max<int64_t>(number_in(target, "batch"), 0));
  refuse_unused(target, out.type, &errors);
  if (out.type != Type::kNats) take_url(target, &out, &errors);
  if (out.type == Type::kJson) take_template(target, &out, &errors);
  take_headers(target, &out, &errors);
  take_labels(target, &out, &errors);
  take_subject(target, &out, &errors);
  if (!errors.empty()) return refusal_of(errors);
  return out;
}

}  // namespace kubus::targets
