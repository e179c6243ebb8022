package org.example;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Crashes in the way that its argument names. */
public class Ring {
    static void replay() { throw new IllegalStateException("record 12:\nwrong checksum"); }

    static void deliver() { List.of().get(3); }

    static void flush() { throw new IllegalArgumentException("closed"); }

    public static void main(String[] args) throws Exception {
        switch (args[0]) {
            case "plain" -> replay();
            case "wrapped" -> CompletableFuture.runAsync(Ring::deliver).get();
            case "suppressed" -> {
                try (AutoCloseable log = Ring::flush) { replay(); }
            }
            case "native" -> {
                var field = sun.misc.Unsafe.class.getDeclaredField("theUnsafe");
                field.setAccessible(true);
                ((sun.misc.Unsafe) field.get(null)).putLong(8, 0);
            }
        }
    }
}
