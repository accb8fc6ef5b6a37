#include "schemas/lib/structural/structural.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <boost/json.hpp>

#include "schemas/lib/patch/ownership.h"

namespace kubus::structural {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Lines = std::vector<std::string>;

// In the texts of these tests, ' stands for " and ` for '.
json::value parsed(std::string text) {
  std::ranges::replace(text, '\'', '"');
  std::ranges::replace(text, '`', '\'');
  return json::parse(text);
}

Lines lines_of(const validation::FieldErrors& errors) {
  Lines out;
  for (const Cause& c : errors.causes()) out.push_back(c.field + ": " + c.message);
  return out;
}

json::value definition_with(std::string_view spec) {
  json::value out = parsed(fmt::format(
      R"({{'metadata':{{'name':'things.example.com'}},'spec':{{'group':'example.com','scope':'Cluster',
      'names':{{'plural':'things','kind':'Thing'}},'versions':[{{'name':'v1','storage':true,
      'schema':{{'openAPIV3Schema':{{'type':'object','properties':{{'spec':{}}}}}}}}}]}}}})",
      spec));
  EXPECT_TRUE(normalize_definition(out, nullptr));
  fill_definition_defaults(out.as_object());
  return out;
}

Lines refusals(const json::value& definition, const json::value* old = nullptr) {
  validation::FieldErrors errors;
  check_definition(definition.as_object(), old ? &old->as_object() : nullptr, &errors, nullptr);
  return lines_of(errors);
}

std::shared_ptr<const Schema> schema_with(std::string_view spec) {
  json::value definition = definition_with(spec);
  EXPECT_THAT(refusals(definition), IsEmpty());
  return Schema::compile(definition.at_pointer("/spec/versions/0"));
}

json::value thing(std::string_view spec) {
  return parsed(fmt::format("{{'kind':'Thing','metadata':{{'name':'a'}},'spec':{}}}", spec));
}

Lines errors_of(std::string_view schema, std::string_view spec, std::string_view old_spec = "") {
  json::value old = old_spec.empty() ? json::value() : thing(old_spec);
  validation::FieldErrors errors;
  EXPECT_TRUE(schema_with(schema)->validate(thing(spec), {.old = old_spec.empty() ? nullptr : &old},
                                            &errors));
  return lines_of(errors);
}

TEST(Definition, GetsDefaults) {
  json::value d = definition_with("{'type':'object'}");
  EXPECT_EQ(d.at_pointer("/spec/names"),
            parsed("{'plural':'things','kind':'Thing','singular':'thing','listKind':'ThingList'}"));
  EXPECT_EQ(d.at_pointer("/spec/conversion/strategy"), "None");
  EXPECT_EQ(d.at_pointer("/status/storedVersions"), parsed("['v1']"));
}

TEST(Definition, LosesUnknownKeywordsAndHasOneOrder) {
  json::value d = parsed(R"({'spec':{'versions':[{'schema':{'openAPIV3Schema':
      {'properties':{'b':{'odd':1},'a':{'nullable':false,'items':{'odd':1}}},'type':'object'}}}]}})");
  std::vector<codec::Problem> problems;
  ASSERT_TRUE(normalize_definition(d, &problems));
  EXPECT_EQ(json::serialize(d.at_pointer("/spec/versions/0/schema/openAPIV3Schema")),
            R"({"type":"object","properties":{"a":{"items":{}},"b":{}}})");
  ASSERT_EQ(problems.size(), 1u);
  EXPECT_EQ(problems[0].message,
            R"(unknown field "spec.versions[0].schema.openAPIV3Schema.properties.b.odd")");
  d = parsed("{'spec':{'versions':[{'schema':{'openAPIV3Schema':{'maxLength':'1'}}}]}}");
  EXPECT_FALSE(normalize_definition(d, nullptr));
}

TEST(Definition, IsRefusedForItsSchema) {
  const std::pair<const char*, const char*> cases[] = {
      {"{}", ".type: Required value: must not be empty for specified object fields"},
      {"{'type':'array'}", ".items: Required value: must be specified"},
      {"{'type':'string','pattern':'(?=a)'}", ".pattern: Invalid value"},
      {"{'type':'string','anyOf':[{'type':'string'}]}",
       ".anyOf[0].type: Forbidden: must be empty to be structural"},
      {"{'type':'string','$ref':'a'}", ".$ref: Forbidden"},
      {"{'type':'integer','minimum':2,'default':1}", ".default: Invalid value: 1"},
      {"{'type':'object','default':{'a':1}}",
       ".default: Invalid value: {\"a\":1}: must not have unknown fields"},
      {"{'type':'array','items':{'type':'object'},'x-kubernetes-list-type':'map'}",
       ".x-kubernetes-list-map-keys: Required value"},
      {"{'type':'integer','x-kubernetes-validations':[{'rule':'self'}]}",
       ".x-kubernetes-validations[0].rule: Invalid value"},
      {"{'type':'integer','x-kubernetes-validations':[{'rule':'true','fieldPath':'.a'}]}",
       ".x-kubernetes-validations[0].fieldPath: Invalid value"},
      {"{'type':'array','items':{'type':'integer','x-kubernetes-validations':[{'rule':'self == "
       "oldSelf'}]}}",
       ".items.x-kubernetes-validations[0].rule: Invalid value: \"self == oldSelf\": oldSelf "
       "cannot be used"},
      {"{'type':'array','items':{'type':'string'},'x-kubernetes-validations':[{'rule':'self.all(a, "
       "self.all(b, a == b))'}]}",
       ".x-kubernetes-validations[0].rule: Forbidden: estimated rule cost exceeds budget by factor "
       "of more than 100x"},
  };
  for (auto [schema, expected] : cases) {
    EXPECT_THAT(refusals(definition_with(schema)),
                Contains(HasSubstr(
                    fmt::format("spec.validation.openAPIV3Schema.properties[spec]{}", expected))))
        << schema;
  }
}

TEST(Definition, KeepsItsScopeAndStoredVersions) {
  json::value old = definition_with("{'type':'object'}");
  old.at("status").as_object()["conditions"] = parsed("[{'type':'Established','status':'True'}]");
  json::value now = old;
  now.at_pointer("/spec/scope") = "Namespaced";
  now.at_pointer("/spec/versions/0/name") = "v2";
  fill_definition_defaults(now.as_object());
  EXPECT_THAT(refusals(now, &old),
              ElementsAre("spec.scope: Invalid value: \"Namespaced\": field is immutable",
                          HasSubstr("status.storedVersions[0]: Invalid value: \"v1\"")));
}

TEST(Prune, RemovesUnknownFieldsAndNullsAndFillsDefaults) {
  auto schema = schema_with(R"({'type':'object','properties':{
      'plain':{'type':'string'},'maybe':{'type':'string','nullable':true,'default':'x'},
      'nested':{'type':'object','default':{},'properties':{'size':{'type':'integer','default':3}}},
      'free':{'type':'object','x-kubernetes-preserve-unknown-fields':true,'properties':{'closed':{'type':'object'}}},
      'inner':{'type':'object','x-kubernetes-embedded-resource':true,'x-kubernetes-preserve-unknown-fields':true}}})");
  json::value object = thing(R"({'plian':1,'plain':null,'maybe':null,'nested':null,
      'free':{'a':[null,2.0],'closed':{'b':1}},'inner':{'kind':'Pod','metadata':{'name':'p','strange':1}}})");
  std::vector<codec::Problem> problems;
  ASSERT_TRUE(schema->prune(object, &problems));
  EXPECT_TRUE(schema->fill_defaults(object));
  EXPECT_FALSE(schema->fill_defaults(object));
  EXPECT_EQ(object, thing(R"({'maybe':null,'nested':{'size':3},'free':{'a':[null,2],'closed':{}},
      'inner':{'kind':'Pod','metadata':{'name':'p'}}})"));
  EXPECT_THAT(problems, ElementsAre(codec::unknown_field("spec.free.closed.b", ""),
                                    codec::unknown_field("spec.inner.metadata.strange", ""),
                                    codec::unknown_field("spec.plian", "plain")));
  object = thing("{'inner':{'metadata':{'labels':1}}}");
  EXPECT_FALSE(schema->prune(object, nullptr));
}

TEST(Prune, RefusesDefaultsThatMultiply) {
  std::string nested = "{'type':'object'}";
  for (int level = 0; level < 7; ++level) {
    nested = fmt::format(
        "{{'type':'object','properties':{{'a':{{'type':'array','items':{},'default':{}}}}}}}",
        nested, "[{},{},{},{},{},{},{},{},{},{}]");
  }
  json::value object = thing("{}");
  Status status = schema_with(nested)->conform(object, nullptr);
  ASSERT_FALSE(status);
  EXPECT_EQ(status.error().code, Code::kTooLarge);
}

TEST(Validate, ReportsInTheWordsOfKubernetes) {
  struct Case {
    const char *schema, *valid, *invalid, *expected;
  };
  const Case cases[] = {
      {"{'type':'integer'}", "1", "'a'",
       R"(spec: Invalid value: "string": spec in body must be of type integer: "string")"},
      {"{'x-kubernetes-int-or-string':true}", "'a'", "true", "must be of type integer,string"},
      {"{'type':'integer','format':'int32'}", "2147483647", "2147483648",
       "must be of type integer with format int32 in spec"},
      {"{'type':'number','maximum':2,'exclusiveMaximum':true}", "1.5", "2",
       "spec in body should be less than 2"},
      {"{'type':'number','multipleOf':0.1}", "0.3", "0.35", "should be a multiple of 0.1"},
      {"{'type':'string','maxLength':2}", "'äö'", "'abc'",
       "spec: Too long: may not be more than 2 bytes"},
      {"{'type':'string','pattern':'(?i)^(?<x>a)'}", "'Ab'", "'b'", "should match '(?i)^(?<x>a)'"},
      {"{'type':'string','enum':['a']}", "'a'", "'b'",
       R"(spec: Unsupported value: "b": supported values: "a")"},
      {"{'type':'string','format':'date-time'}", "'2024-02-29T00:00:00Z'", "'2026-02-29T00:00:00Z'",
       "must be of type date-time"},
      {"{'type':'string','anyOf':[{'format':'ipv4'},{'format':'ipv6'}]}", "'::1'", "'a'",
       "\"spec\" must validate at least one schema (anyOf)"},
      {"{'type':'integer','oneOf':[{'minimum':1},{'maximum':1}]}", "2", "1",
       "Found 2 valid alternatives"},
      {"{'type':'integer','not':{'enum':[1]}}", "2", "1", "must not validate the schema (not)"},
      {"{'type':'object','required':['a'],'additionalProperties':{'type':'integer'}}", "{'a':1}",
       "{}", "spec.a: Required value"},
      {"{'type':'array','items':{'type':'integer'},'x-kubernetes-list-type':'set'}", "[1,2]",
       "[1,1]", "spec[1]: Duplicate value: 1"},
      {"{'type':'object','x-kubernetes-embedded-resource':true,'x-kubernetes-preserve-unknown-"
       "fields':true}",
       "{'apiVersion':'v1','kind':'Pod'}", "{'apiVersion':'v1'}", "spec.kind: Required value"},
  };
  for (const Case& c : cases) {
    EXPECT_THAT(errors_of(c.schema, c.valid), IsEmpty()) << c.schema;
    EXPECT_THAT(errors_of(c.schema, c.invalid), Contains(HasSubstr(c.expected))) << c.schema;
  }
}

constexpr std::string_view kPorts = R"({'type':'array','maxItems':9,'x-kubernetes-list-type':'map',
    'x-kubernetes-list-map-keys':['name'],'items':{'type':'object','required':['name'],'properties':{
      'name':{'type':'string'},'port':{'type':'integer','minimum':1},
      'weight':{'type':'integer','x-kubernetes-validations':[{'rule':'self < 9'}]},
      'id':{'type':'integer','x-kubernetes-validations':[{'rule':'self == oldSelf','message':'is immutable'}]}}}})";

TEST(Validate, LetsUnchangedValuesPass) {
  const char* old = "[{'name':'a','port':0,'weight':9}]";
  EXPECT_THAT(errors_of(kPorts, "[{'name':'b'},{'name':'a','port':0,'weight':9,'id':1}]", old),
              IsEmpty());
  EXPECT_THAT(errors_of(kPorts, "[{'name':'b','port':0,'weight':9}]", old),
              ElementsAre(HasSubstr("spec[0].port"),
                          "spec[0].weight: Invalid value: 9: failed rule: self < 9"));
  EXPECT_THAT(errors_of(kPorts, "[{'name':'a'},{'name':'a'}]", "[{'name':'b'},{'name':'b'}]"),
              IsEmpty());
}

TEST(Rules, SeeTheOldItemWithTheSameKey) {
  const char* old = "[{'name':'a','id':1},{'name':'b','id':2}]";
  EXPECT_THAT(errors_of(kPorts, "[{'name':'b','id':2},{'name':'c','id':1}]", old), IsEmpty());
  EXPECT_THAT(errors_of(kPorts, "[{'name':'b','id':1}]", old),
              ElementsAre("spec[0].id: Invalid value: 1: is immutable"));
}

TEST(Rules, ChooseMessageReasonAndField) {
  const char* schema =
      R"({'type':'object','properties':{'x-y':{'type':'string','format':'duration'},'n':{'type':'string','maxLength':3}},
      'x-kubernetes-validations':[{'rule':'oldSelf.hasValue() || self.x__dash__y < duration(`1m`)','optionalOldSelf':true,
      'messageExpression':'`too long for ` + self.n','message':'too long','reason':'FieldValueForbidden','fieldPath':'.x-y'}]})";
  EXPECT_THAT(errors_of(schema, "{'x-y':'2m','n':'a'}"),
              ElementsAre("spec.x-y: Forbidden: too long for a"));
  EXPECT_THAT(errors_of(schema, "{'x-y':'2m'}"), ElementsAre("spec.x-y: Forbidden: too long"));
  EXPECT_THAT(errors_of(schema, "{'x-y':'2m'}", "{}"), IsEmpty());
  EXPECT_THAT(errors_of(schema, "{}"),
              ElementsAre(HasSubstr("no such key: x__dash__y evaluating rule: too long")));
  EXPECT_THAT(
      errors_of(schema, "{'n':'long'}"),
      ElementsAre(HasSubstr("Too long"), HasSubstr("some validation rules were not checked")));
}

TEST(Rules, AreAbandonedAfterTheirWorkAndLimitedInCost) {
  auto schema = schema_with(R"({'type':'array','maxItems':1000,'items':{'type':'integer'},
      'x-kubernetes-validations':[{'rule':'self.all(a, self.all(b, a <= b))'}]})");
  json::value object = thing("[]");
  object.at("spec").as_array().resize(1000, 1);
  validation::FieldErrors errors;
  EXPECT_FALSE(schema->validate(object, {.max_work = 100'000}, &errors));
  EXPECT_TRUE(errors.empty());
  EXPECT_TRUE(schema->validate(object, {}, &errors));
  EXPECT_THAT(lines_of(errors), ElementsAre(HasSubstr("actual cost limit exceeded")));
}

TEST(Rules, CanUseMostOfKubernetesBudget) {
  json::value schema = parsed(R"({'type':'array','maxItems':250,'items':{'type':'object',
      'properties':{'name':{'type':'string','maxLength':8}}}})");
  json::object rule{{"rule", "self.all(a, self.exists_one(b, a.name == b.name))"}};
  schema.as_object()["x-kubernetes-validations"] = json::array(25, rule);
  json::array items;
  for (int i = 0; i < 250; ++i) items.push_back(json::object{{"name", fmt::format("n{}", i)}});
  EXPECT_THAT(errors_of(json::serialize(schema), json::serialize(items)), IsEmpty());
}

TEST(Enums, CountTheSizeOfTheValuesThatTheyCompare) {
  json::array row(200, 0), allowed;
  for (int i = 0; i < 100; ++i) {
    row.back() = i;
    allowed.push_back(row);
  }
  auto schema = schema_with(fmt::format(
      "{{'type':'array','items':{{'type':'array','items':{{'type':'integer'}},'enum':{}}}}}",
      json::serialize(allowed)));
  json::value object = thing(json::serialize(json::array(10, row)));
  validation::FieldErrors errors;
  EXPECT_FALSE(schema->validate(object, {.max_work = 100'000}, &errors));
  EXPECT_TRUE(schema->validate(object, {}, &errors));
  EXPECT_TRUE(errors.empty());
}

class Apply : public ::testing::Test {
 protected:
  // Returns the spec, or the message of the error.
  json::value apply(const char* manager, std::string_view spec) {
    schema::KindInfo kind;
    kind.type = &schema_->type();
    if (Status s = schema_->check_applied(thing(spec)); !s) return json::value(s.error().message);
    auto merged =
        patch::apply(kind, live_, thing(spec), {.name = manager, .apply = true}, false, &managers_);
    if (!merged) return json::value(merged.error().message);
    live_ = *merged;
    schema_->fill_defaults(live_);
    return live_.at("spec");
  }

  void update(const char* manager, std::string_view spec) {
    patch::note_update({}, patch::difference(schema_->type(), live_, thing(spec)),
                       {.name = manager}, &managers_);
    live_ = thing(spec);
  }

  std::shared_ptr<const Schema> schema_ =
      schema_with(fmt::format(R"({{'type':'object','properties':{{'ports':{},{}}}}})", kPorts, R"(
      'pools':{'type':'object','additionalProperties':{'type':'object','properties':{'a':{'type':'integer'},'b':{'type':'integer'}}}},
      'tls':{'type':'object','properties':{'key':{'type':'string'},'mode':{'type':'string','default':'on'}}},
      'whole':{'type':'object','x-kubernetes-map-type':'atomic','additionalProperties':{'type':'integer'}},
      'free':{'x-kubernetes-preserve-unknown-fields':true})"));
  json::value live_;
  std::vector<patch::Manager> managers_;
};

TEST_F(Apply, MergesMapsOfObjectsKeyedListsAndUnknownFields) {
  apply("one", "{'pools':{'x':{'a':1}},'ports':[{'name':'p'}],'free':{'u':{'v':null}}}");
  EXPECT_EQ(managers_[0].fields.set().to_fields_v1(),
            json::parse(R"({"f:spec":{"f:free":{"f:u":{".":{},"f:v":{}}},
      "f:pools":{"f:x":{".":{},"f:a":{}}},"f:ports":{"k:{\"name\":\"p\"}":{".":{},"f:name":{}}}}})"));
  const char* other = "{'pools':{'x':{'b':2}},'ports':[{'name':'q'}],'free':{'u':{'w':1}}}";
  EXPECT_EQ(apply("two", other), parsed("{'pools':{'x':{'a':1,'b':2}},'ports':[{'name':'p'},{'name'"
                                        ":'q'}],'free':{'u':{'v':null,'w':1}}}"));
  EXPECT_EQ(apply("one", "{}"), parsed(other));
}

TEST_F(Apply, RemovesDefaultsWithTheLastFieldBesideThem) {
  EXPECT_EQ(apply("one", "{'tls':{'key':'k'}}"), parsed("{'tls':{'key':'k','mode':'on'}}"));
  EXPECT_EQ(apply("one", "{}"), parsed("{}"));
}

TEST_F(Apply, RemovesAnEntryWithTheFieldsThatOthersUpdatedInIt) {
  apply("one", "{'pools':{'x':{'a':1}},'free':{'u':{'v':1}},'tls':{'key':'k'}}");
  update("two", "{'pools':{'x':{'a':2}},'free':{'u':{'v':2}},'tls':{'key':'l','mode':'on'}}");
  EXPECT_EQ(apply("one", "{}"), parsed("{'pools':{},'free':{},'tls':{'key':'l','mode':'on'}}"));
}

TEST_F(Apply, GivesAnEmptiedObjectItsDefaultAndKeepsItsOwners) {
  schema_ = schema_with(R"({'type':'object','properties':{'limits':
      {'type':'object','additionalProperties':{'type':'integer'},'default':{'cpu':1}}}})");
  apply("one", "{'limits':{}}");
  apply("two", "{'limits':{'pods':2}}");
  EXPECT_EQ(apply("two", "{}"), parsed("{'limits':{'cpu':1}}"));
  EXPECT_THAT(managers_.at(0).fields.set().paths(9), ElementsAre("spec.limits"));
}

TEST_F(Apply, RefusesConflictsUnknownFieldsAndDuplicates) {
  apply("one", "{'whole':{'a':1}}");
  EXPECT_THAT(apply("two", "{'whole':{'b':1}}").as_string().c_str(), HasSubstr(": .spec.whole"));
  EXPECT_THAT(apply("two", "{'odd':1}").as_string().c_str(),
              HasSubstr(".spec.odd: field not declared in schema"));
  EXPECT_THAT(apply("two", "{'ports':[{'name':'a'},{'name':'a'}]}").as_string().c_str(),
              HasSubstr("duplicate entries for key [name=\"a\"]"));
}

TEST_F(Apply, FillsANullWithoutAConflict) {
  apply("one", "{'free':null}");
  EXPECT_EQ(apply("two", "{'free':{'a':1}}"), parsed("{'free':{'a':1}}"));
}

TEST_F(Apply, IgnoresTheSpecInAWriteOfTheStatus) {
  apply("one", "{'whole':{'a':1}}");
  schema::KindInfo kind;
  kind.type = &schema_->type();
  EXPECT_TRUE(patch::apply(kind, live_, thing("{'whole':{'a':2}}"),
                           {.name = "two", .apply = true, .subresource = "status"}, false,
                           &managers_));
  ASSERT_EQ(managers_.size(), 1u);
  EXPECT_THAT(managers_[0].fields.set().paths(9), ElementsAre("spec.whole"));
}

TEST_F(Apply, OwnsVeryDeepObjectsInASetThatCanBeStored) {
  json::value deep = 1;
  for (int i = 0; i < 190; ++i) deep = json::object{{"a", deep}};
  json::value object = thing("{}");
  object.at("spec").as_object()["free"] = deep;
  Buffer compact;
  patch::FieldSet::of(schema_->type(), object).to_compact(&compact);
  EXPECT_TRUE(patch::FieldSet::from_compact(compact));
}

}  // namespace
}  // namespace kubus::structural
