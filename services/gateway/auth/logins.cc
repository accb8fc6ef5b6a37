#include "services/gateway/auth/logins.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/credentials/logins.h"

namespace kubus::gateway {
namespace {

constexpr size_t kMaxRememberedLogins = 20'000;
constexpr bus::Duration kRecordLoginAgain = std::chrono::seconds(5);

}  // namespace

void LoginRecorder::note(const Peer& peer) {
  std::string_view issuer, text;
  for (const auto& [key, values] : peer.extra) {
    if (key == logins::kIssuerExtra && !values.empty()) issuer = values.front();
    if (key == logins::kTimeExtra && !values.empty()) text = values.front();
  }
  if (issuer.empty()) return;
  Person person(issuer, peer.user);
  if (latest_.size() >= kMaxRememberedLogins && !latest_.contains(person)) {
    std::erase_if(latest_, [](const auto& e) { return !e.second.unsent && !e.second.sending; });
    if (latest_.size() >= kMaxRememberedLogins) return;  // the person's next request tries again
  }
  Latest& latest = latest_[person];
  int64_t time = parse_integer<int64_t>(text).value_or(0);
  auto is_lost = [&](const std::string& g) { return std::ranges::count(peer.groups, g) == 0; };
  if (time > latest.time) {
    latest.time = time;
    latest.groups = peer.groups;
  } else if (time < latest.time || latest.groups == peer.groups ||
             std::erase_if(latest.groups, is_lost) == 0) {
    return;
  }
  latest.unsent = true;
  send(person);
}

// The store keeps a later login that another gateway has recorded.
void LoginRecorder::send(const Person& person) {
  namespace json = boost::json;
  Latest& latest = latest_.at(person);
  if (!latest.unsent || latest.sending) return;
  latest.unsent = false;
  latest.sending = true;
  std::string name = logins::name_of(person.first, person.second);
  json::object login;
  login["metadata"].emplace_object()["name"] = name;
  login["spec"] = json::object{{"issuer", person.first},
                               {"user", person.second},
                               {"time", codec::format_time(latest.time)},
                               {"groups", json::array(latest.groups.begin(), latest.groups.end())}};
  auto sent =
      lifetime_.bind([this, person](const Result<Object>& written) { on_sent(person, written); });
  client_.merge_patch({&logins::kind(), "", name}, json::serialize(login), {.return_object = false},
                      lifetime_.bind([this, login, sent](const Result<Object>& patched) {
                        if (patched || patched.error().code != Code::kNotFound)
                          return sent(patched);
                        client_.create(logins::kind(), "", login, {.return_object = false}, sent);
                      }));
}

void LoginRecorder::on_sent(const Person& person, const Result<Object>& written) {
  Latest& latest = latest_.at(person);
  latest.sending = false;
  if (written) return send(person);
  latest.unsent = true;
  if (written.error().code == Code::kAlreadyExists) return send(person);
  if (retry_) return;
  ports_.log.warn("the login of " + printable(person.second) +
                  " isn't recorded yet: " + written.error().message);
  retry_ = ports_.clock.after(kRecordLoginAgain, [this] {
    retry_.reset();
    for (const auto& entry : latest_) send(entry.first);
  });
}

}  // namespace kubus::gateway
