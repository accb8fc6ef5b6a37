#include "services/common/kinds/targets/address.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/words.h"

namespace kubus::targets {
namespace {

constexpr size_t kMaxRecipients = 20, kMaxMailboxBytes = 254, kMaxTopicBytes = 64;

Error bad_address(std::string why) {
  return {Code::kBadRequest, std::move(why)};
}

// A malformed escape stays, and so fails the check of the value's characters.
std::string decoded_value(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const auto byte = parse_integer<uint8_t>(text.substr(i + 1, 2), 16);
    const bool is_escape = text[i] == '%' && byte;
    out += is_escape ? static_cast<char>(*byte) : text[i];
    if (is_escape) i += 2;
  }
  return out;
}

// The path and the parameters of a URL.
struct Resource {
  std::string path;
  std::vector<std::string> parameters;

  explicit Resource(std::string_view target) : path(take_until(&target, '?')) {
    while (!target.empty()) parameters.emplace_back(take_until(&target, '&'));
    if (path.ends_with('/')) path.pop_back();
  }

  // Removes a parameter and returns its decoded values, which commas can also separate.
  std::vector<std::string> take(std::string_view name) {
    std::vector<std::string> out;
    std::erase_if(parameters, [&](std::string_view value) {
      if (take_until(&value, '=') != name) return false;
      for (std::string& one : split(decoded_value(value), ',')) out.push_back(std::move(one));
      return true;
    });
    return out;
  }

  void end_with(std::string_view suffix) {
    if (!path.ends_with(suffix)) path += suffix;
  }

  std::string text() const {
    if (parameters.empty()) return path;
    return fmt::format("{}?{}", path, fmt::join(parameters, "&"));
  }
};

Result<Url> unquoted_url(std::string_view text) {
  auto url = parse_url(text);
  if (!url) return bad_address(url.error().message.substr(text.size() + 3));
  return url;
}

// These characters can end neither a header nor an SMTP command.
bool is_mailbox(std::string_view text) {
  if (text.size() > kMaxMailboxBytes) return false;
  const std::string_view local = take_until(&text, '@');
  return consists_of_alnum_and(".+-_='", local) && consists_of_alnum_and(".-", text);
}

Result<Address> parse_mail_address(std::string_view text) {
  const std::string lower = to_lower(text);
  if (!lower.starts_with("smtp://") && !lower.starts_with("smtps://"))
    return bad_address("begins with neither smtp:// nor smtps://");
  auto url = unquoted_url(fmt::format("http{}", text.substr(4)));
  if (!url) return url.error();
  std::string_view authority = text.substr(text.find("//") + 2);
  authority = authority.substr(0, authority.find_first_of("/?"));
  if (!authority.ends_with(":" + url->port)) url->port = url->tls ? "465" : "587";
  Resource resource(url->target);
  const std::vector<std::string> to = resource.take("to"), from = resource.take("from");
  if (to.empty() || from.size() != 1 || !resource.text().empty())
    return bad_address("must end with ?from=MAILBOX&to=MAILBOX after the host and port");
  if (!is_mailbox(from.front()) || !std::ranges::all_of(to, is_mailbox))
    return bad_address("has a mailbox that isn't of the form name@example.org");
  if (to.size() > kMaxRecipients)
    return bad_address(fmt::format("has more than {} recipients", kMaxRecipients));
  return Address{*url, to, from.front()};
}

}  // namespace

bool is_chat(Type type) {
  return type == Type::kSlack || type == Type::kEmail || type == Type::kNtfy ||
         type == Type::kTelegram || type == Type::kDiscord;
}

Result<Address> parse_address(Type type, std::string_view text) {
  if (type == Type::kEmail) return parse_mail_address(text);
  auto url = unquoted_url(text);
  if (!url) return url.error();
  Address out{*url};
  Resource resource(url->target);
  if (type == Type::kAlertmanager || type == Type::kOtlp) {
    const std::string_view path = type == Type::kOtlp ? "/v1/logs" : "/api/v2/alerts";
    if (resource.path.ends_with(path)) return out;
    resource.path += path;
  } else if (type == Type::kNtfy) {
    // ntfy takes JSON at its root, with the topic in the body.
    const size_t topic = resource.path.rfind('/') + 1;
    out.to = {resource.path.substr(topic)};
    resource.path.resize(topic);
    if (!consists_of_alnum_and("-_", out.to.front()) || out.to.front().size() > kMaxTopicBytes)
      return bad_address("must end with a topic of up to 64 letters, digits, - and _");
  } else if (type == Type::kTelegram) {
    out.to = resource.take("chat_id");
    if (out.to.size() != 1 || !consists_of_alnum_and("-_@", out.to.front()))
      return bad_address("must name one chat, as in https://api.telegram.org/botTOKEN?chat_id=ID");
    resource.end_with("/sendMessage");
  } else if (type == Type::kDiscord) {
    // Otherwise Discord also confirms a message that it fails to save.
    resource.take("wait");
    resource.parameters.emplace_back("wait=true");
    if (resource.path.empty()) return bad_address("has no path; copy the webhook's entire URL");
  } else if (type == Type::kPagerDuty) {
    resource.end_with("/v2/enqueue");
  } else {
    return out;
  }
  out.url.target = resource.text();
  return out;
}

std::string origin_of(Type type, const Url& url) {
  const std::string origin = origin_of(url);
  return type == Type::kEmail ? "smtp" + origin.substr(4) : origin;
}

}  // namespace kubus::targets
