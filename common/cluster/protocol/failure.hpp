// Why an image has no result (docs/API.md, "Failures").
#pragma once

#include <string>

#include "common/base/enum_names.hpp"

namespace hyps::protocol {

enum class Culprit : std::uint8_t { none, input, request, model, cluster, operator_command };
constexpr auto enum_names(Culprit /*culprit*/) {
  return std::array{"", "input", "request", "model", "cluster", "operator"};
}

enum class FailureCode : std::uint8_t {
  none,
  bad_input,
  input_too_large,
  bad_request,
  rate_limited,
  superseded,
  unknown_model,
  model_failed,
  not_finite,
  result_too_large,
  queue_full,
  broker_full,
  disk_full,
  not_leader,
  no_memory,
  task_failed,
  workers_crashed,
  storage_failed,
  internal_error,
  cancelled,
};

struct FailureKind {
  enum Traits : unsigned {
    kRetryable = 1U,  // The same request may succeed later, without any change by its sender.
    kOfImage = 2U,    // This model will never give this image a result, but others may get one.
    kOverload = 4U,   // The HTTP API replies with 429 instead of 400.
  };

  FailureCode code;
  const char* name;
  Culprit culprit;
  unsigned traits = 0;

  [[nodiscard]] constexpr bool is(Traits trait) const { return (traits & trait) != 0; }
};

inline constexpr auto kFailureKinds = [] {
  using enum FailureKind::Traits;
  using Code = FailureCode;
  return std::to_array<FailureKind>({
      {Code::none, "", Culprit::none},
      {Code::bad_input, "bad_input", Culprit::input, kOfImage},
      {Code::input_too_large, "input_too_large", Culprit::input, kOfImage},
      {Code::bad_request, "bad_request", Culprit::request},
      {Code::rate_limited, "rate_limited", Culprit::request, kRetryable | kOverload},
      {Code::superseded, "superseded", Culprit::request},
      {Code::unknown_model, "unknown_model", Culprit::model},
      {Code::model_failed, "model_failed", Culprit::model},
      {Code::not_finite, "not_finite", Culprit::model, kOfImage},
      {Code::result_too_large, "result_too_large", Culprit::cluster},
      {Code::queue_full, "queue_full", Culprit::cluster, kRetryable | kOverload},
      {Code::broker_full, "broker_full", Culprit::cluster, kRetryable},
      {Code::disk_full, "disk_full", Culprit::cluster, kRetryable},
      {Code::not_leader, "not_leader", Culprit::cluster, kRetryable},
      {Code::no_memory, "no_memory", Culprit::cluster, kRetryable},
      {Code::task_failed, "task_failed", Culprit::cluster, kRetryable},
      {Code::workers_crashed, "workers_crashed", Culprit::cluster},
      {Code::storage_failed, "storage_failed", Culprit::cluster, kRetryable},
      {Code::internal_error, "internal_error", Culprit::cluster},
      {Code::cancelled, "cancelled", Culprit::operator_command, kRetryable},
  });
}();

constexpr const FailureKind& kind_of(FailureCode code) {
  return kFailureKinds.at(static_cast<std::size_t>(code));
}

constexpr auto enum_names(FailureCode /*code*/) {
  std::array<const char*, kFailureKinds.size()> names{};
  for (std::size_t i = 0; i < names.size(); ++i) names.at(i) = kFailureKinds.at(i).name;
  return names;
}

struct Failure {
  FailureCode code = FailureCode::none;
  std::string message = {};  // It is only for people.
};

// Adds the keys that describe a failure to an outcome's JSON.
void add_failure(auto& outcome, const Failure& failure) {
  const FailureKind& kind = kind_of(failure.code);
  outcome["error"] = failure.message;
  outcome["error_code"] = kind.name;
  outcome["culprit"] = enum_name(kind.culprit);
  outcome["retryable"] = kind.is(FailureKind::kRetryable);
}

}  // namespace hyps::protocol
