#include "services/store/admission/subscribers/phased_subscriber.h"

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/patch.h"
#include "services/store/operation/scope.h"

namespace kubus::store {
namespace {

class PhasedSubscriber final : public Reviewer {
 public:
  PhasedSubscriber(Subscriber subscriber, Asker& asker)
      : subscriber_(std::move(subscriber)), asker_(asker) {}

  std::string name() const override { return subscriber_.title(); }

  // Subscribers read objects of the resource's own kind, and of built-in kinds one version.
  const schema::KindInfo* match(const Target& target,
                                const schema::Registry& kinds) const override {
    if (configures_admission(target.kind)) return nullptr;
    const schema::KindInfo& kind =
        target.kind.custom ? target.kind : kinds.storage_version(target.kind);
    bool own_body = kind.body_of(target.subresource) == kind && target.operation != "CONNECT";
    bool matches = subscriber_.matches({kind, target.ns, target.subresource, target.operation});
    return own_body && matches ? &kind : nullptr;
  }
  bool selects(const Labelled&) const override { return true; }

  void review(Scope& s, std::shared_ptr<const Review> review, Done done) const override {
    Candidate c;
    c.operation = text_in(review->request, "operation");
    c.kind = review->kind;
    c.ns = s.ns;
    c.name = text_in(review->request, "name");
    c.subresource = s.subresource;
    c.patchable =
        subscriber_.phase == "Mutate" && !review->object.is_null() && !c.kind->confidential;
    auto object = shown_to_subscribers(*c.kind, review->object),
         old = shown_to_subscribers(*c.kind, review->old_object);
    if (!object || !old) return done(denied(object ? old.error() : object.error()));
    c.object = *std::move(object);
    c.old = *std::move(old);
    Asker::Sender sender{s.caller.actor, s.caller.identity, s.dry_run};
    asker_.ask(sender, c, subscriber_, [this, review, done](Asker::Answer answer) {
      Decision out = answer.patch.empty() ? Decision() : patched(review->object, answer.patch);
      if (answer.denial) out.denial = std::move(answer.denial);
      out.warnings = std::move(answer.warnings);
      done(std::move(out));
    });
  }

 private:
  static Decision denied(Error why) {
    Decision out;
    out.denial = std::move(why);
    return out;
  }

  Decision patched(const json::value& object, std::string_view text) const {
    Decision out;
    out.object = object;
    auto operations = codec::parse_json(text, nullptr);
    Status done = operations ? patch::json_patch(out.object, *operations) : operations.error();
    if (!done) {
      return denied(
          {Code::kInternal, name() + " answered with a bad patch: " + done.error().message});
    }
    if (out.object.is_object()) keep_identity(object_in(object, "metadata"), &out.object);
    return out;
  }

  Subscriber subscriber_;
  Asker& asker_;
};

}  // namespace

std::shared_ptr<const Reviewer> subscriber_reviewer(const Subscriber& subscriber, Asker& asker) {
  return std::make_shared<PhasedSubscriber>(subscriber, asker);
}

}  // namespace kubus::store
