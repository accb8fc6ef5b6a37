#include "agents/dns/forward/resolver.h"

#include "agents/dns/zone/name.h"

namespace kubus::dns {
namespace {

constexpr int kMaxAliases = 8;  // in a row; more are a circle

}  // namespace

std::optional<Aged> Resolver::find(const Question& question, bool dnssec) {
  Answers::Answer own = answers_.find(question);
  if (own.is_guess) return std::nullopt;
  if (own.reply) return Aged{std::move(own.reply)};
  return own.alias ? std::nullopt : forwarder_.find(question, dnssec);
}

void Resolver::ask(const Question& question, bool dnssec, Forwarder::Done done, int aliases) {
  Answers::Answer own = answers_.find(question);
  if (own.is_guess) {
    return answers_.zone().request_endpoints(
        [this, name = std::string(question.name), type = question.type, done = std::move(done)] {
          done({answers_.find({name, type}).reply});
        });
  }
  if (own.reply) return done({std::move(own.reply)});
  if (!own.alias) return forwarder_.ask(question, dnssec, std::move(done));
  std::string target = wire_name(own.alias->value);
  if (aliases >= kMaxAliases || target.empty())
    return done({failure(ResponseCode::kServerFailure)});
  auto complete = [alias = *own.alias, name = std::string(question.name), target,
                   type = question.type, done = std::move(done)](const Aged& found) {
    done({encode_alias({name, type}, alias, {target, type}, *found.reply), found.seconds});
  };
  ask({target, question.type}, dnssec, std::move(complete), aliases + 1);
}

}  // namespace kubus::dns
