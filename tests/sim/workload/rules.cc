// A webhook, an admission policy or a definition limits the size of objects. The limit keeps
// changing while several writes of the same objects are under way.
#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/schema/custom_info.h"
#include "tests/sim/workload/user.h"

namespace kubus::sim {
namespace {

constexpr const char* kGuardedMaps = R"("apiGroups":[""],"apiVersions":["v1"],
  "resources":["configmaps"],"operations":["CREATE","UPDATE"])";

int64_t annotated_number(const Object& object, std::string_view annotation) {
  return std::stoll(std::string(object.annotation(annotation).value_or("-1")));
}

class RuleUser : public User {
 public:
  RuleUser(Stage& stage, const Step& step)
      : User(stage, "user-" + step.word, step),
        defines_(step.word == "definition"),
        kind_(defines_ ? schema::sketched_kind(schema::kFirstCustomNumber, "example.com", "v1",
                                               "widgets", "Widget", true)
                       : schema::builtin_kind("", "configmaps")),
        rule_(rule(0).front().first) {
    stage.chronicle.listen([this](const kit::EventView& event, const Object& before) {
      if (event->type() == wire::EventType::Deleted) return;
      if (auto object = event.object(); object && object->label("guard") == step_.word)
        check_accepted(*object, before);
    });
    start();
  }

  void check_end() override {
    if (accepted_ == 0) wrong("no write was accepted");
    if (defines_ && !stage_.chronicle.find(rule_) && !stage_.chronicle.all("widgets").empty())
      wrong("objects have outlasted their definition");
  }

 private:
  using Objects = std::vector<std::pair<ObjectKey, std::string>>;
  static constexpr uint64_t kSizes = 10;

  // The first object has the limit.
  Objects rule(int64_t limit) const {
    std::string metadata =
        fmt::format(R"("metadata":{{"annotations":{{"version":"{}"}}}})", limits_.size());
    if (defines_) return definition(metadata, limit);
    return step_.word == "webhook" ? webhooks(metadata, limit) : policies(metadata, limit);
  }

  static ObjectKey admission_key(const char* resource) {
    return key("admissionregistration.k8s.io", resource, "", "guard");
  }

  static Objects webhooks(const std::string& metadata, int64_t limit) {
    auto calling = [&](const std::string& path) {
      return fmt::format(R"({{{},"webhooks":[{{"name":"guard.example.com","sideEffects":"None",
        "admissionReviewVersions":["v1"],"timeoutSeconds":3,"rules":[{{{}}}],
        "objectSelector":{{"matchLabels":{{"guard":"webhook"}}}},
        "clientConfig":{{"url":"https://guard.example.com/{}"}}}}]}})",
                         metadata, kGuardedMaps, path);
    };
    return {
        {admission_key("validatingwebhookconfigurations"), calling(fmt::format("limit/{}", limit))},
        {admission_key("mutatingwebhookconfigurations"), calling("stamp")}};
  }

  static Objects policies(const std::string& metadata, int64_t limit) {
    auto with = [&](const std::string& rest) {
      return fmt::format(R"({{{},"spec":{{"matchConstraints":{{"resourceRules":[{{{}}}],
        "objectSelector":{{"matchLabels":{{"guard":"policy"}}}}}},{}}}}})",
                         metadata, kGuardedMaps, rest);
    };
    std::string validation =
        fmt::format(R"("validations":[{{"message":"the size is above the limit",
      "expression":"int(object.metadata.annotations.size) <= {}"}}])",
                    limit);
    std::string mutation =
        R"("reinvocationPolicy":"Never","mutations":[{"patchType":"JSONPatch",
      "jsonPatch":{"expression":"[JSONPatch{op: 'add', path: '/metadata/annotations/replaces', )"
        R"(value: oldObject == null ? '0' : oldObject.metadata.resourceVersion}]"}}])";
    return {
        {admission_key("validatingadmissionpolicies"), with(validation)},
        {admission_key("mutatingadmissionpolicies"), with(mutation)},
        {admission_key("validatingadmissionpolicybindings"),
         R"({"spec":{"policyName":"guard","validationActions":["Deny"]}})"},
        {admission_key("mutatingadmissionpolicybindings"), R"({"spec":{"policyName":"guard"}})"}};
  }

  static Objects definition(const std::string& metadata, int64_t limit) {
    return {{key("apiextensions.k8s.io", "customresourcedefinitions", "", "widgets.example.com"),
             fmt::format(R"({{{},"spec":{{"group":"example.com","scope":"Namespaced",
      "names":{{"plural":"widgets","kind":"Widget"}},
      "versions":[{{"name":"v1","served":true,"storage":true,"schema":{{"openAPIV3Schema":{{
        "type":"object","properties":{{"size":{{"type":"integer","x-kubernetes-validations":[
          {{"rule":"self <= {}","message":"the size is above the limit"}}]}}}}}}}}}}]}}}})",
                         metadata, limit)}};
  }

  void act() override {
    Object now = stage_.chronicle.find(rule_);
    if (!changing_ && (!now || ports_.random.below(5) == 0)) change(now);
    if (!now) return;
    for (int i = 0; i < 3; ++i) write(annotated_number(now, "version"));
  }

  void change(const Object& now) {
    auto limit = static_cast<int64_t>(2 + ports_.random.below(kSizes - 3));
    bool deletes = defines_ && now && ports_.random.below(6) == 0;
    wire::RequestT request =
        deletes ? kit::delete_request(rule_, std::nullopt, {}) : apply_request(rule(limit));
    if (!deletes) limits_.push_back(limit);
    changing_ = true;
    call(std::move(request), [this](const auto&) { changing_ = false; });
  }

  // `version` is that of the rule which was in force before this write.
  void write(int64_t version) {
    auto size = static_cast<int64_t>(ports_.random.below(kSizes));
    ObjectKey object{&kind_, "default", fmt::format("{}-{}", step_.word, ports_.random.below(3))};
    std::string text = fmt::format(R"({{"metadata":{{"labels":{{"guard":"{}"}},
      "annotations":{{"size":"{}","version":"{}","write":"{}"}}}}{}}})",
                                   step_.word, size, version, ++writes_,
                                   defines_ ? fmt::format(R"(,"size":{})", size) : "");
    call(apply_request({{object, text}}), [this, object, size, version](const auto& answer) {
      if (answer)
        return stage_.acknowledged.add(object, Revision(answer->outcome().revision()), name_);
      if (answer.error().message.find("above the limit") == std::string::npos) return;
      stage_.story.count("refusal by a " + step_.word);
      if (size <= std::ranges::min(limits_since(version)))
        wrong(fmt::format("{} is refused with size {}, which version {} and all later ones allow",
                          object.str(), size, version));
    });
  }

  std::span<const int64_t> limits_since(int64_t version) const {
    return std::span(limits_).subspan(static_cast<size_t>(version));
  }

  // Admission may use any version since the write was sent. A definition applies from its revision
  // on, but not to a value that stays the same.
  void check_accepted(const Object& object, const Object& before) {
    ++accepted_;
    stage_.story.count("write under a " + step_.word);
    int64_t size = annotated_number(object, "size"), limit = size;
    if (!defines_) {
      limit = std::ranges::max(limits_since(annotated_number(object, "version")));
      uint64_t replaced = before ? before.revision().value() : 0;
      if (int64_t reviewed = annotated_number(object, "replaces");
          std::cmp_not_equal(reviewed, replaced))
        wrong(fmt::format("{} replaces revision {}, but was reviewed against {}",
                          object.key().str(), replaced, reviewed));
    } else if (Object now = stage_.chronicle.find(rule_); !now) {
      wrong(object.key().str() + " is written without a definition");
    } else if (!before || annotated_number(before, "size") != size) {
      limit = limits_since(annotated_number(now, "version")).front();
    }
    if (size > limit)
      wrong(fmt::format("{} is accepted with size {}, and the limit is {}", object.key().str(),
                        size, limit));
  }

  void wrong(const std::string& what) { stage_.story.wrong(step_.word, what); }

  bool defines_, changing_ = false;
  const schema::KindInfo& kind_;
  std::vector<int64_t> limits_;  // of each version that was sent
  ObjectKey rule_;
  int writes_ = 0, accepted_ = 0;
};

}  // namespace

std::unique_ptr<User> make_rule_user(Stage& stage, const Step& step) {
  return std::make_unique<RuleUser>(stage, step);
}

}  // namespace kubus::sim
