#include "agents/ingress/secrets.h"

#include "agents/ingress/routing/tls_secret.h"
#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::ingress {
namespace {

constexpr bus::Duration kReadAgain = std::chrono::seconds(5);

const schema::KindInfo& secret_kind() {
  return schema::builtin_kind("", "secrets");
}

}  // namespace

Secrets::Secrets(bus::Ports ports, kit::Client& client, std::function<void()> changed)
    : ports_(ports), client_(client), changed_(std::move(changed)) {}

void Secrets::request(const std::set<std::string>& names) {
  std::erase_if(found_, [&](const auto& secret) { return !names.contains(secret.first); });
  std::erase_if(retries_, [&](const auto& retry) { return !names.contains(retry.first); });
  std::set<std::string> before = std::exchange(requested_, names);
  if (!feed_ && !follow_timer_ && !names.empty()) return follow();
  for (const std::string& name : names) {
    if (!before.contains(name)) read(name);
  }
}

bool Secrets::complete() const {
  return found_.size() == requested_.size();
}

// Events of Secrets have no content, and only say which ones to read again. What is read now is not
// older than the lane's head before.
void Secrets::follow() {
  feed_.reset();
  bus::LaneId lane{.group = "", .resource = "secrets"};
  follow_timer_ = ports_.clock.after(kReadAgain, [this] { follow(); });
  client_.call(kit::events_after_request(lane, Revision(UINT64_MAX)),
               lifetime_.bind([this, lane](Result<kit::Answer> answer) {
                 if (!answer || !kit::status_of(answer->outcome())) return;
                 follow_timer_.reset();
                 feed_ = std::make_unique<kit::Feed>(
                     ports_, client_, lane, Revision(answer->outcome().revision()),
                     [this](const kit::EventView& e) {
                       std::string name = string_of(e->namespace_()) + "/" + string_of(e->name());
                       if (requested_.contains(name)) read(name);
                     },
                     [this] { follow_timer_ = ports_.clock.after({}, [this] { follow(); }); });
                 for (const std::string& name : requested_) read(name);
               }));
}

void Secrets::read(const std::string& name) {
  retries_.erase(name);
  size_t slash = name.find('/');
  client_.get({&secret_kind(), name.substr(0, slash), name.substr(slash + 1)},
              lifetime_.bind([this, name](Result<Object> object) {
                if (requested_.contains(name)) on_read(name, object);
              }));
}

void Secrets::on_read(const std::string& name, const Result<Object>& object) {
  if (object) {
    found_[name] = {read_tls_secret(*object), *object};
  } else if (object.error().code == Code::kNotFound) {
    found_[name] = {{"", "SecretNotFound", "there is no Secret " + name}, {}};
  } else {
    retries_[name] = ports_.clock.after(kReadAgain, [this, name] { read(name); });
    // A Secret that can never be read must not keep all other changes waiting.
    Code code = object.error().code;
    if (code != Code::kForbidden && code != Code::kBadRequest && code != Code::kInvalid) return;
    NamedSecret missing{{"", "SecretNotFound", "cannot read the Secret " + name}, {}};
    if (!found_.emplace(name, std::move(missing)).second) return;
  }
  changed_();
}

}  // namespace kubus::ingress
