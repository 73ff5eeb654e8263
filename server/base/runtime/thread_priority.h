// Tells the system's scheduler what a thread does.
//
// Linux lets a running thread finish its time slice, up to 3 ms, before a thread that has just woken up may run. Only a thread
// with a shorter slice runs at once. A write wakes several threads, one after the other, each of which needs some
// microseconds. So without these requests, a write waits at each step if all CPUs are busy. Systems before Linux 6.12 ignore
// the requested slices.
#pragma once

namespace regent::server {

// For threads on the path of a write: the calling thread asks for a shorter slice than usual.
void PreferShortTimeSlice();

// For background work: the calling thread yields the CPU to other threads and asks for a long slice. `niceness`, from 1 to 19,
// sets its share while all CPUs are busy.
void LowerThreadPriority(int niceness);

}  // namespace regent::server
