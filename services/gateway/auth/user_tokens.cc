#include "services/gateway/auth/user_tokens.h"

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/token/person.h"

namespace kubus::gateway {
namespace {

// An open request keeps the identity of its start, so it ends when this changes.
std::string identity_text(const token::Person& person) {
  std::string out = person.digest;
  for (const std::string& group : person.groups) out.append("\n").append(group);
  return out;
}

}  // namespace

void UserTokens::authenticate(const std::string& bearer, std::shared_ptr<Exchange> exchange,
                              Done done) {
  std::string name(token::person_of(bearer)), digest = token::digest_of(bearer);
  read_user(name, [this, name, digest, exchange, done](Result<Object> user) {
    if (!user && user.error().code != Code::kNotFound) return done(user.error());
    auto person =
        token::authenticate_person(user ? *user : Object(), digest, ports_.clock.wall_seconds());
    if (!person) return done(Error(Code::kUnauthorized, "Unauthorized: " + person.error().message));
    exchange->set_peer({name, person->groups, std::string(user->uid())});
    note_expiry(name, person->expires);
    done(open_.guard(name, exchange, identity_text(*person)));
  });
}

void UserTokens::read_user(const std::string& name, kit::Client::Done<Object> done) {
  static const schema::KindInfo& kUsers = schema::builtin_kind("kubus.io", "users");
  client_.call(kit::request_for(wire::Verb::Get, {&kUsers, "", name}),
               lifetime_.bind([this, name, done](Result<kit::Answer> answer) {
                 Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
                 if (!s) return done(s.error());
                 const auto* bytes = answer->outcome().object();
                 auto user =
                     bytes ? Object::from(kUsers,
                                          answer->payload().part({bytes->data(), bytes->size()}))
                           : std::nullopt;
                 if (!user) return done(Error(Code::kInternal, "the store sent a malformed user"));
                 done(*std::move(user));
                 follow(name, Revision(answer->outcome().revision()));
               }));
}

// Ensures that every change of the User after `read_at` leads to a check.
void UserTokens::follow(const std::string& name, Revision read_at) {
  if (!feed_) {
    feed_ = std::make_unique<kit::Feed>(
        ports_, client_, bus::LaneId{"kubus.io", "users", "", "", ""}, read_at,
        [this](const kit::EventView& event) { check(string_of(event->name())); },
        [this] {
          expired_ = true;
          check_all();
        });
  } else if (std::exchange(expired_, false)) {
    feed_->restart(read_at);
  } else if (feed_->position() > read_at) {
    check(name);  // an event may have overtaken the answer
  }
}

// Events of Users have no content.
void UserTokens::check(const std::string& name) {
  if (!open_.has(name)) return;
  read_user(name, [this, name](Result<Object> user) {
    if (!user && user.error().code != Code::kNotFound) {
      retry_ = ports_.clock.after(std::chrono::seconds(1), [this] { check_all(); });
      return;
    }
    token::Person person = user ? token::Person::of(*user) : token::Person();
    note_expiry(name, person.expires);
    open_.end(name, [now = identity_text(person)](const std::string& was) { return was == now; });
  });
}

// The wall clock can be set meanwhile, so it is read each second. This needs no store.
void UserTokens::note_expiry(const std::string& name, int64_t expires) {
  if (expires == 0) {
    expiries_.erase(name);
    return;
  }
  expiries_[name] = expires;
  if (!expiry_check_)
    expiry_check_ = ports_.clock.after(std::chrono::seconds(1), [this] { end_expired(); });
}

void UserTokens::end_expired() {
  expiry_check_.reset();
  for (const auto& [name, expires] : std::exchange(expiries_, {})) {
    if (expires <= ports_.clock.wall_seconds()) {
      open_.end(name);
    } else if (open_.has(name)) {
      note_expiry(name, expires);
    }
  }
}

void UserTokens::check_all() {
  for (const std::string& name : open_.keys()) check(name);
}

}  // namespace kubus::gateway
