#include "services/acme/orders.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/acme/names.h"

namespace kubus::acme {
namespace {

constexpr int64_t kMinute = 60, kHour = 3600, kLongestBackoff = 12 * kHour;
constexpr int64_t kShortBackoff = 15, kLongestPause = 15 * kMinute;
// Four attempts fit into an hour. Let's Encrypt permits five failed validations.
constexpr int64_t kFirstBackoff = 5 * kMinute;

constexpr const char *kOfNamespace = "kubus.io/acme-namespace",
                     *kAttempts = "kubus.io/acme-attempts",
                     *kFalseStarts = "kubus.io/acme-false-starts",
                     *kReleased = "kubus.io/acme-released";
constexpr std::pair<const char*, int64_t Order::*> kTimes[] = {
    {"kubus.io/acme-first-attempt", &Order::first_attempt},
    {"kubus.io/acme-next-attempt", &Order::next_attempt},
    {"kubus.io/acme-pauses-until", &Order::pauses_until}};

}  // namespace

void Order::begin_attempt(int64_t now) {
  if (first_attempt == 0) first_attempt = now;
  next_attempt = now + backoff_delay(kShortBackoff, kLongestBackoff, 2 * attempts++);
}

void Order::end_attempt(const Outcome& outcome, int64_t now) {
  failure = outcome.failure;
  if (!failure) {
    issued = outcome.issued;
    validity = Validity::of(issued.certificate_pem);
    attempts = false_starts = 0;
    released = false;
    // With a clock that is far ahead, each new certificate is due at once.
    next_attempt = now + std::min((validity.end - validity.start) / 2, 48 * kHour);
    return;
  }
  bool costs_nothing = failure.fault == fault::kCannotOrder;
  if (costs_nothing) {
    --attempts;
    ++false_starts;
  }
  int64_t first = costs_nothing ? kShortBackoff : kFirstBackoff;
  // A short certificate needs several attempts in its last third too.
  if (validity.end != 0)
    first = std::clamp<int64_t>((validity.end - validity.start) / 24, 1, first);
  int64_t delay = costs_nothing ? backoff_delay(first, kLongestPause, false_starts - 1)
                                : backoff_delay(first, kLongestBackoff, attempts - 1);
  next_attempt = std::max(now + delay, outcome.retry_at);
  // The limit may be the account's. But one domain's limit must not hold up all renewals for days.
  pauses_until = std::min(outcome.retry_at, now + kLongestPause);
  failure.message += "; the next attempt is at " + codec::format_time(next_attempt);
  // One failed renewal needs nobody's attention.
  if (attempts + false_starts == 1 && outcome.retry_at == 0 && next_attempt < validity.end)
    failure = {};
}

pki::KeyPair pair_in(const Object& secret) {
  if (!secret) return {};
  boost::json::value data = value_in(codec::to_value(secret.kind(), secret.bytes()), "data");
  auto decoded = [&](const char* key) {
    Buffer bytes = codec::from_base64(text_in(data, key)).value_or(Buffer());
    return std::string(bytes.begin(), bytes.end());
  };
  return {decoded("tls.crt"), decoded("tls.key")};
}

Order read_order(const Object& secret) {
  auto text = [&](const char* key) { return secret.annotation(key).value_or(""); };
  Order out{.ns = std::string(text(kOfNamespace)), .issued = pair_in(secret)};
  for (std::string_view host : split_text(text(kHosts), ',')) out.hosts.emplace(host);
  out.validity = Validity::of(out.issued.certificate_pem);
  std::string_view failure = text(kFailure);
  out.failure.fault = take_until(&failure, ':');
  out.failure.message = trimmed(failure);
  out.attempts = leading_integer<int32_t>(text(kAttempts));
  out.false_starts = leading_integer<int32_t>(text(kFalseStarts));
  out.released = text(kReleased) == "true";
  for (auto [key, member] : kTimes) out.*member = codec::parse_time(text(key)).value_or(0);
  return out;
}

boost::json::object order_fields(const Order& order) {
  boost::json::object notes{
      {kOfNamespace, order.ns},
      {kHosts, joined_hosts(order.hosts)},
      {kFailure, order.failure ? order.failure.fault + ": " + order.failure.message : ""},
      {kAttempts, std::to_string(order.attempts)},
      {kFalseStarts, std::to_string(order.false_starts)},
      {kReleased, order.released ? "true" : "false"}};
  for (auto [key, member] : kTimes)
    notes[key] = order.*member == 0 ? "" : codec::format_time(order.*member);
  return secret_fields(kOrderRole, order.issued, std::move(notes));
}

boost::json::object secret_fields(std::string_view role, const pki::KeyPair& pair,
                                  boost::json::object annotations) {
  boost::json::object out;
  out["type"] = role == kCopyRole ? "kubernetes.io/tls" : kMark;
  make_object(make_object(out, "metadata"), "labels")[kMark] = role;
  make_object(out, "metadata")["annotations"] = std::move(annotations);
  for (auto [key, pem] :
       {std::pair("tls.crt", &pair.certificate_pem), std::pair("tls.key", &pair.key_pem)}) {
    if (!pem->empty()) make_object(out, "data")[key] = codec::base64(as_bytes(*pem));
  }
  return out;
}

std::string joined_hosts(const Hosts& hosts) {
  return fmt::to_string(fmt::join(hosts, ","));
}

std::string thumbprint_of(const std::string& key_pem) {
  // The public key of this curve has a fixed size, and ends with its two coordinates.
  constexpr size_t kPublicKeyBytes = 91, kCoordinateBytes = 32;
  auto pem = pki::public_key_of(key_pem);
  if (!pem) return "";
  std::string_view body = *pem;
  take_until(&body, '\n');
  auto der = codec::from_base64(trimmed(take_until(&body, '-')));
  if (!der || der->size() != kPublicKeyBytes) return "";
  const uint8_t* y = der->data() + kPublicKeyBytes - kCoordinateBytes;
  std::string key = fmt::format(R"({{"crv":"P-256","kty":"EC","x":"{}","y":"{}"}})",
                                codec::base64url({y - kCoordinateBytes, kCoordinateBytes}),
                                codec::base64url({y, kCoordinateBytes}));
  return codec::base64url(secrets::sha256(as_bytes(key)));
}

}  // namespace kubus::acme
