#include "services/store/admission/policies/session.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::store::policies {

bool Session::spend(uint64_t work) {
  interrupted_ |= work > work_;
  work_ = interrupted_ ? 0 : work_ - work;
  return !interrupted_;
}

cel::Value Session::request() {
  if (request_.is_null()) request_ = review_.request;
  return cel::Value::of_json(request_);
}

cel::Value Session::namespace_object() {
  const Object& object = review_.namespace_object;
  if (object && namespace_.is_null() && spend(object.bytes().size() / 8))
    namespace_ = codec::to_value(object.kind(), object.bytes());
  return cel::Value::of_json(namespace_);
}

cel::Value Session::request_resource() const {
  const json::object &request = review_.request, &resource = object_in(request, "requestResource");
  return cel::resource_check_value(authorize_, {.group = string_in(resource, "group"),
                                                .resource = string_in(resource, "resource"),
                                                .subresource = string_in(request, "subResource"),
                                                .ns = string_in(request, "namespace"),
                                                .name = string_in(request, "name")});
}

class Evaluation::Variables final : public cel::Opaque {
 public:
  explicit Variables(Evaluation& evaluation) : evaluation_(evaluation) {}
  std::string_view type_name() const override { return "kubernetes.variables"; }
  std::optional<cel::Value> field(std::string_view name) const override {
    return evaluation_.variable(name);
  }

 private:
  Evaluation& evaluation_;
};

Evaluation::Evaluation(Session& session, const CompiledPolicy& policy, const json::value& object,
                       const json::value& params)
    : session_(session), policy_(policy), object_(object), params_(params) {}

void Evaluation::renew() {
  budget_.remaining = cel::kRequestBudget;
  out_of_budget_ = false;
}

cel::Value Evaluation::evaluate(const cel::Program& program) {
  std::vector<cel::Binding> bindings;
  auto bind = [&](std::string_view name, auto value) {
    if (program.uses(name)) bindings.push_back({name, value()});
  };
  bind("object", [&] { return cel::Value::of_json(object_); });
  bind("oldObject", [&] { return cel::Value::of_json(session_.review().old_object); });
  bind("params", [&] { return cel::Value::of_json(params_); });
  bind("request", [&] { return session_.request(); });
  bind("namespaceObject",
       [&] { return in_conditions_ ? cel::Value() : session_.namespace_object(); });
  bind("variables", [&] { return cel::Value::of_opaque(std::make_shared<Variables>(*this)); });
  bind("authorizer", [&] { return cel::authorizer_value(session_.authorize_); });
  bind("authorizer.requestResource", [&] { return session_.request_resource(); });
  budget_.work -= std::min<uint64_t>(budget_.work, 20);
  return program.evaluate(bindings, budget_);
}

std::optional<cel::Value> Evaluation::variable(std::string_view name) {
  if (auto known = variables_.find(name); known != variables_.end()) return known->second;
  auto found = std::ranges::find(policy_.variables, name, &Expression::name);
  budget_.work -= std::min<uint64_t>(budget_.work, policy_.variables.size());
  if (found == policy_.variables.end()) return std::nullopt;
  // dyn(variables) gets past the check that a variable reads only earlier ones.
  cel::Value& value = variables_[found->name] = cel::Value::error("it depends on itself");
  value = found->program ? evaluate(*found->program) : cel::Value::error(found->error);
  if (value.is_error()) {
    value = cel::Value::error(
        fmt::format("composited variable \"{}\" fails to evaluate: {}", name, value.text()),
        value.failure());
  }
  return value;
}

Result<cel::Value> Evaluation::run(const Expression& expression) {
  if (!expression.program)
    return Error(Code::kInvalid, fmt::format("compilation error: {}", expression.error));
  uint64_t before = budget_.work = session_.work_;
  cel::Value value = evaluate(*expression.program);
  session_.spend(before - budget_.work);
  if (!value.is_error()) return value;
  session_.interrupted_ |= value.failure() == cel::Failure::kInterrupted;
  out_of_budget_ |= value.failure() == cel::Failure::kOutOfBudget;
  if (out_of_budget_) return Error(Code::kInvalid, std::string(value.text()));
  return Error(Code::kInvalid,
               fmt::format("expression '{}' resulted in error: {}", expression.text, value.text()));
}

Result<bool> Evaluation::matches() {
  budget_.remaining = cel::kMatchConditionsBudget;
  in_conditions_ = true;
  Result<bool> out = true;
  for (const Expression& condition : policy_.conditions) {
    Result<cel::Value> value = run(condition);
    if (!value && out) out = value.error();
    if (value && value->is(cel::Kind::kBool) && !value->is_true()) out = false;
    if (out_of_budget_ || session_.interrupted() || (out && !*out)) break;
  }
  in_conditions_ = false;
  renew();
  return out;
}

}  // namespace kubus::store::policies
