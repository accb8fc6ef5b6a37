#include "cli/subscriptions/subscription_target.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/words.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/targets/spec.h"
#include "services/common/net/http/download.h"

namespace kubus::cli {
namespace {

struct TargetOption {
  const char *name, *type, *value, *help;
};
constexpr std::array<TargetOption, 13> kTargetOptions{{
    {"slack", "Slack", "URL", "Send to this incoming webhook of Slack or Mattermost"},
    {"slack-secret", "Slack", "SECRET", "The same, with the URL from the key url of this Secret"},
    {"discord", "Discord", "URL", "Send to this webhook of Discord"},
    {"telegram", "Telegram", "URL", "Send to https://api.telegram.org/botTOKEN?chat_id=ID"},
    {"ntfy", "Ntfy", "URL", "Send to this topic of ntfy, as in https://ntfy.sh/TOPIC"},
    {"email", "Email", "URL",
     "Send by smtps://USER:PASSWORD@HOST?from=MAILBOX&to=MAILBOX; smtp:// uses STARTTLS"},
    {"pagerduty", "PagerDuty", "KEY",
     "Open and resolve alerts with this routing key; also https://KEY@HOST"},
    {"heartbeat", "Heartbeat", "URL", "Call this monitor while the cluster can send alerts"},
    {"webhook", "Webhook", "URL", "Send signed CloudEvents there"},
    {"alertmanager", "Alertmanager", "URL", "Send alerts to this Alertmanager"},
    {"otlp", "OTLP", "URL", "Send OpenTelemetry logs to this OTLP/HTTP endpoint"},
    {"json", "JSON", "URL", "Send the JSON of --template there"},
    {"nats", "NATS", "SUBJECT", "Publish below kubus.CLUSTER.subscription.NAMESPACE.SUBJECT"},
}};

Error bad_target(std::string message) {
  return {Code::kBadRequest, std::move(message)};
}

Result<const TargetOption*> chosen_target(const OptionValues& options) {
  auto is_given = [&](const TargetOption& target) { return options.given(target.name); };
  if (std::ranges::count_if(kTargetOptions, is_given) == 1)
    return &*std::ranges::find_if(kTargetOptions, is_given);
  std::vector<std::string_view> names;
  std::ranges::transform(kTargetOptions, std::back_inserter(names), &TargetOption::name);
  return bad_target(fmt::format("name one target: --{}", fmt::join(names, ", --")));
}

Status add_target_details(const OptionValues& options, SubscriptionTarget* target) {
  for (auto [option, field] :
       {std::pair("header", "headers"), std::pair("alert-label", "labels")}) {
    for (const std::string& entry : options.list(option)) {
      const size_t equals = entry.find('=');
      if (equals == entry.npos) return bad_target(fmt::format("--{} takes NAME=VALUE", option));
      make_object(target->fields, field)[entry.substr(0, equals)] = entry.substr(equals + 1);
    }
  }
  if (options.given("every")) {
    const auto interval = parse_duration(options.text("every"));
    if (!options.given("heartbeat") || !interval || *interval < std::chrono::seconds(5) ||
        *interval > std::chrono::hours(24))
      return bad_target("--every needs --heartbeat, and a duration from 5s to 24h");
    target->fields["intervalSeconds"] = *interval / std::chrono::seconds(1);
  }
  if (options.given("ca-file")) {
    auto pem = read_file(options.text("ca-file"));
    if (!pem) return pem.error();
    target->secret["ca.crt"] = *pem;
  }
  if (!options.given("template")) return {};
  auto text = read_file(options.text("template"));
  if (!text) return text.error();
  target->fields["template"] = *text;
  return {};
}

// Moves "USER:PASSWORD@" or "TOKEN@" from the URL to the Secret. A user's name can contain an @.
Status take_login(std::string* url, SubscriptionTarget* target) {
  const size_t scheme = url->find("://");
  if (scheme == url->npos) return {};
  const size_t start = scheme + 3, end = url->rfind('@', url->find_first_of("/?#", start));
  if (end == url->npos || end < start) return {};
  std::string_view rest = std::string_view(*url).substr(start, end - start);
  const auto user = http::percent_decoded(take_until(&rest, ':'));
  const auto password = http::percent_decoded(rest);
  if (!user || !password) return bad_target("write a % in the URL's user or password as %25");
  if (user->empty() || password->empty()) {
    target->secret["token"] = *user + *password;
  } else {
    target->secret["username"] = *user;
    target->secret["password"] = *password;
  }
  url->erase(start, end + 1 - start);
  return {};
}

Status add_target_url(const TargetOption& option, std::string url, bool has_secret,
                      SubscriptionTarget* target) {
  using targets::Type;
  const Type type = targets::type_named(option.type).value_or(Type::kWebhook);
  if (type == Type::kPagerDuty && consists_of_alnum_and("", url)) {
    target->secret["token"] = url;
    return {};
  }
  if (Status taken = take_login(&url, target); !taken) return taken;
  // With the user's own Secret, these URLs are no credentials: the server checks a login.
  const bool has_login = has_secret && (type == Type::kEmail || type == Type::kNtfy);
  if ((!is_chat(type) && type != Type::kHeartbeat) || has_login) {
    target->fields["url"] = url;
    target->signs = type == Type::kWebhook && !has_secret;
    return {};
  }
  if (auto address = targets::parse_address(type, url); !address) {
    const char* hint =
        url.find('@') < url.find("from=") ? "; in a password, write / ? # as %2F %3F %23" : "";
    return bad_target(
        fmt::format("the URL of --{} {}{}", option.name, address.error().message, hint));
  }
  target->secret["url"] = url;
  return {};
}

// Tokens are long, or have capitals or signs; names in paths are short words such as "v2".
bool may_hold_token(const targets::Url& url) {
  constexpr size_t kMaxPathWordBytes = 12;
  return std::ranges::any_of(split(url.target, '/'), [](const std::string& word) {
    const bool is_version = word.size() == 2 && word.starts_with('v');
    return word.size() > kMaxPathWordBytes ||
           (!is_version && word.find_first_not_of("abcdefghijklmnopqrstuvwxyz") != word.npos);
  });
}

bool names_credential(std::string_view header) {
  const std::string lower = to_lower(header);
  return std::ranges::any_of(std::array{"auth", "token", "key", "secret", "pass", "cookie"},
                             [&](const char* word) { return lower.find(word) != lower.npos; });
}

}  // namespace

void add_target_options(Options* options) {
  for (const TargetOption& target : kTargetOptions)
    options->text(target.name, target.value, target.help);
  options->text("every", "DURATION", "For --heartbeat: the interval (default: 1m)");
  options->text("secret", "SECRET",
                "A Secret with any of the keys url, token, username, password, http-headers, "
                "signing-key and ca.crt; for its url, give - as the URL");
  options->text("ca-file", "FILE", "Trust these authorities for the target, not the system's");
  options->text("template", "FILE", "For --json: JSON whose strings are Mustache templates");
  options->list("header", "NAME=VALUE", "An additional HTTP header");
  options->list("alert-label", "NAME=VALUE", "For --alertmanager: an additional label");
}

Result<std::string> target_type_of(const OptionValues& options) {
  auto chosen = chosen_target(options);
  if (!chosen) return chosen.error();
  return std::string((*chosen)->type);
}

Result<SubscriptionTarget> target_of(const OptionValues& options, const std::string& own_secret) {
  auto chosen = chosen_target(options);
  if (!chosen) return chosen.error();
  SubscriptionTarget out;
  out.fields["type"] = (*chosen)->type;
  if (Status added = add_target_details(options, &out); !added) return added.error();
  const std::string_view option = (*chosen)->name;
  const std::string& value = options.text(option);
  const bool has_secret = options.given("secret");
  if (has_secret) out.fields["secretName"] = options.text("secret");
  if (option == "slack-secret") {
    if (has_secret) return bad_target("--slack-secret can't be combined with --secret");
    if (value.find("://") != value.npos)
      return bad_target("--slack-secret takes the name of a Secret; for a URL, use --slack");
    out.fields["secretName"] = value;
  } else if (option == "nats") {
    out.fields["subject"] = value;
  } else if (value != "-") {
    if (Status added = add_target_url(**chosen, value, has_secret, &out); !added)
      return added.error();
  }
  if (out.has_own_secret() && !out.fields.emplace("secretName", own_secret).second) {
    return bad_target(fmt::format(
        "a Subscription has one Secret, and others can read the rest of it; add the key {} to your "
        "Secret, and use {}",
        out.secret.rbegin()->first,
        option.starts_with("slack") ? "--slack-secret" : "- for a URL that is in it"));
  }
  if (auto parsed = targets::parse(out.fields); !parsed) return bad_target(parsed.error().message);
  return out;
}

SubscriptionTarget with_hidden_credentials(SubscriptionTarget target, const std::string& own_secret,
                                           bool headers) {
  const auto url = targets::parse_url(text_in(target.fields, "url"));
  const std::string type = string_in(target.fields, "type");
  if (url && (type == "JSON" ? url->target != "/" : may_hold_token(*url))) {
    target.secret["url"] = text_in(target.fields, "url");
    target.fields.erase("url");
  }
  for (const auto& [name, value] : boost::json::object(object_in(target.fields, "headers"))) {
    if (!headers || !names_credential(name)) continue;
    target.secret["http-headers"] +=
        fmt::format("{}: {}\n", std::string_view(name), value.as_string().c_str());
    make_object(target.fields, "headers").erase(name);
  }
  if (object_in(target.fields, "headers").empty()) target.fields.erase("headers");
  if (target.has_own_secret()) target.fields["secretName"] = own_secret;
  return target;
}

}  // namespace kubus::cli
