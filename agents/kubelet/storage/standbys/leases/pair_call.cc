#include "agents/kubelet/storage/standbys/leases/pair_call.h"

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

#include "schemas/lib/base/json_fields.h"
#include "services/common/host/image/sha256.h"

namespace kubus::kubelet {
namespace {

constexpr std::array<std::string_view, 3> kPairCallKinds{"ticket", "renew", "waive"};
constexpr std::pair<const char*, std::string PairCall::*> kPairCallTexts[] = {
    {"uid", &PairCall::uid},
    {"key", &PairCall::key},
    {"round", &PairCall::round},
    {"restore", &PairCall::restore},
    {"nonce", &PairCall::nonce}};
constexpr std::pair<const char*, std::string stream::Ticket::*> kPairTicketTexts[] = {
    {"endpoint", &stream::Ticket::endpoint},
    {"serverKey", &stream::Ticket::server_key},
    {"clientKey", &stream::Ticket::client_key},
    {"clientSecret", &stream::Ticket::client_secret},
    {"id", &stream::Ticket::id}};

boost::json::value parsed_or_null(std::string_view text) {
  boost::system::error_code ignored;
  return boost::json::parse(text, ignored);
}

}  // namespace

std::string PairCall::text() const {
  boost::json::object out{{"call", kPairCallKinds.at(std::to_underlying(kind))},
                          {"words", boost::json::array(words.begin(), words.end())},
                          {"nanoseconds", duration.count()}};
  for (const auto& [name, member] : kPairCallTexts) out[name] = this->*member;
  return boost::json::serialize(out);
}

std::optional<PairCall> PairCall::of_text(std::string_view text) {
  const boost::json::value value = parsed_or_null(text);
  const auto* kind = std::ranges::find(kPairCallKinds, text_in(value, "call"));
  if (kind == kPairCallKinds.end()) return std::nullopt;
  PairCall out{.kind = static_cast<Kind>(kind - kPairCallKinds.begin()),
               .duration = bus::Duration(number_in(value, "nanoseconds"))};
  for (const auto& [name, member] : kPairCallTexts) out.*member = string_in(value, name);
  for (const boost::json::value& word : array_in(value, "words")) {
    if (!word.is_string()) return std::nullopt;
    out.words.emplace_back(word.get_string());
  }
  return out;
}

std::string PairReply::text() const {
  boost::json::object out{{"granted", is_granted}, {"nonce", nonce}};
  for (const auto& [name, member] : kPairTicketTexts) out[name] = ticket.*member;
  return boost::json::serialize(out);
}

PairReply PairReply::of_text(std::string_view text) {
  const boost::json::value value = parsed_or_null(text);
  PairReply out{.is_granted = flag_in(value, "granted"), .nonce = string_in(value, "nonce")};
  for (const auto& [name, member] : kPairTicketTexts) out.ticket.*member = string_in(value, name);
  return out;
}

std::string digest_of_pair_key(const std::string& key) {
  return agents::sha256(key);
}

}  // namespace kubus::kubelet
