// Elementary functions that give the same bits on every processor, which those of libm do not.
// Replicas compare their results byte for byte (services/hub/verification/README.md, "Steps").
// They use only operations that IEEE 754 defines exactly.
#pragma once

namespace hyps::portable {

double exp(double x);
double sin(double x);
double cos(double x);
double atan2(double y, double x);
double hypot(double x, double y);

}  // namespace hyps::portable
