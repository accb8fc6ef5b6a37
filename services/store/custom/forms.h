// The forms of CustomResourceDefinitions and of the objects that they define.
#pragma once

#include <memory>

#include "services/store/operation/kind_form.h"

namespace kubus::store {

// Sets the form for a create, update, patch or apply; null for the other built-in kinds. It refers
// to `s`, whose kind becomes the operation's version.
Step choose_form(Scope& s, std::unique_ptr<KindForm>* form);
std::unique_ptr<KindForm> definition_form(const Scope& s);

// Sets `object` to a stored one in the version of the request. The gateway's requests wait for a
// conversion, because it calls the webhook. Other callers write an object in its own version.
Step in_request_version(const Scope& s, const Stored& stored, Payload* object);

// What both forms share: they are their kind's behaviour, and leave costly checks to a worker.
class DefinedForm : public KindForm, public kinds::KindBehaviour {
 public:
  explicit DefinedForm(const Scope& s) : s_(s) {}
  const kinds::KindBehaviour* behaviour() const final { return this; }
  bool awaits_worker() const final { return wait_.has_value(); }
  bool is_custom() const final { return true; }
  bool has_generation() const final { return true; }
  void prepare_status(kinds::Context&, const json::object& before,
                      json::object& after) const override;

 protected:
  // What the checks say about one write.
  struct Findings {
    validation::FieldErrors errors;
    std::vector<std::string> warnings;
    std::shared_ptr<const void> schema;  // keeps its address unique, for the key of the job
  };
  // Adds the errors, and the warnings that the outcome doesn't have yet.
  void report(const Findings& findings, validation::FieldErrors* errors) const;

  const Scope& s_;
  mutable std::optional<Wait> wait_;
};

}  // namespace kubus::store
